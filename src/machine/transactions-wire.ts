/** Parses and validates transactions, their results and snapshots. */

import { arrayOf, countOf, estimateJsonSize, objectOf, required } from './fields.ts';
import type { Json } from './json.ts';
import { immutableLinesFormat } from './lines-format.ts';
import type { MachineKit } from './machine-kit.ts';
import {
  contentOf,
  type Item,
  type MicroOperation,
  type Transaction,
  type TransactionResult,
  TransactionsMachine,
  type TransactionsSnapshot,
} from './transactions.ts';

/** The factory, parsers and snapshot format for replicating a `TransactionsMachine`. */
export const transactionsKit: MachineKit<
  Transaction,
  Transaction,
  TransactionResult,
  TransactionsSnapshot,
  TransactionsMachine
> = {
  create: () => new TransactionsMachine(),
  parseCommand: (value) => arrayOf(value, 'a transaction').map(parseOperation),
  parseResult,
  sizeOfResult: (result) =>
    result.kind === 'committed'
      ? result.reads.reduce<number>((sum, read) => sum + estimateJsonSize(read), 0)
      : 0,
  snapshots: immutableLinesFormat(itemsOf, (items) => items.map(parseItem)),
};

function parseOperation(value: Json): MicroOperation {
  const fields = objectOf(value, 'a micro-operation');
  const { kind } = fields;
  const key = required(fields, 'key');
  if (kind === 'read') return { kind, key };
  if (kind !== 'append' && kind !== 'write') {
    throw new TypeError('invalid micro-operation: unknown kind');
  }
  return { kind, key, value: required(fields, 'value') };
}

function parseResult(value: unknown): TransactionResult {
  const { kind, reads, reason } = objectOf(value, 'a result');
  if (kind === 'committed') return { kind, reads: arrayOf(reads, 'reads') };
  if (kind !== 'aborted') throw new TypeError('invalid result: unknown kind');
  if (reason !== 'notAList' && reason !== 'tooLarge') {
    throw new TypeError('invalid result: unknown abort reason');
  }
  return { kind, reason };
}

/** Yields one snapshot line per key, as `{"key":K,"value":V,"weight":W}`. Lists are written as plain arrays. */
function* itemsOf(snapshot: TransactionsSnapshot): Iterable<unknown> {
  for (const item of snapshot) yield { key: item.key, value: contentOf(item), weight: item.weight };
}

function parseItem(item: Json): Item {
  const fields = objectOf(item, 'a snapshot item');
  const [key, value] = [required(fields, 'key'), required(fields, 'value')];
  return { kind: 'value', key, value, weight: countOf(fields['weight'], 'weight') };
}
