/** Parses and validates the key-value machine's commands, results and snapshots. */

import type { SnapshotFormat } from './encoded-snapshots.ts';
import { estimateJsonSize, objectOf, pairOf, required } from './fields.ts';
import {
  type KeyValueCommand,
  KeyValueMachine,
  type KeyValueQuery,
  type KeyValueResult,
  type KeyValueSnapshot,
} from './key-value.ts';
import { immutableLinesFormat } from './lines-format.ts';
import type { MachineKit } from './machine-kit.ts';

/** @throws TypeError when `value` is not a command. */
export function parseKeyValueCommand(value: unknown): KeyValueCommand {
  const fields = objectOf(value, 'a command');
  const key = required(fields, 'key');
  switch (fields['kind']) {
    case 'write':
      return { kind: 'write', key, value: required(fields, 'value') };
    case 'cas': {
      const from = required(fields, 'from');
      const to = required(fields, 'to');
      const createIfNotExists = fields['createIfNotExists'];
      if (typeof createIfNotExists !== 'boolean') {
        throw new TypeError('createIfNotExists must be a boolean');
      }
      return { kind: 'cas', key, from, to, createIfNotExists };
    }
    default:
      throw new TypeError('invalid command: unknown kind');
  }
}

/** @throws TypeError when `value` is not a result. */
export function parseKeyValueResult(value: unknown): KeyValueResult {
  const fields = objectOf(value, 'a result');
  switch (fields['kind']) {
    case 'written':
      return { kind: 'written' };
    case 'absent':
      return { kind: 'absent' };
    case 'value':
      return { kind: 'value', value: required(fields, 'value') };
    case 'mismatch':
      return { kind: 'mismatch', actual: required(fields, 'actual') };
    default:
      throw new TypeError('invalid result: unknown kind');
  }
}

/** A snapshot as JSON in UTF-8, with one key-value pair per line. */
export const keyValueSnapshotFormat: SnapshotFormat<KeyValueSnapshot> = immutableLinesFormat(
  (snapshot) => snapshot,
  (items) => items.map((item) => pairOf(item, 'a snapshot item')),
);

/** The approximate size of a result in bytes. Most results contain no value. */
export function sizeOfKeyValueResult(result: KeyValueResult): number {
  switch (result.kind) {
    case 'written':
    case 'absent':
      return 0;
    case 'value':
      return estimateJsonSize(result.value);
    case 'mismatch':
      return estimateJsonSize(result.actual);
  }
}

/** The factory, parsers and snapshot format for replicating a `KeyValueMachine`. */
export const keyValueKit: MachineKit<
  KeyValueCommand,
  KeyValueQuery,
  KeyValueResult,
  KeyValueSnapshot,
  KeyValueMachine
> = {
  create: () => new KeyValueMachine(),
  parseCommand: parseKeyValueCommand,
  parseResult: parseKeyValueResult,
  sizeOfResult: sizeOfKeyValueResult,
  snapshots: keyValueSnapshotFormat,
};
