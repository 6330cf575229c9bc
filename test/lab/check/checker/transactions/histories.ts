/** Builds transaction histories, from a compact notation or at random. */

import type {
  ListTransaction,
  MicroOperation,
  RegisterTransaction,
  Transaction,
  TransactionOutcome,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';

type Read = readonly string[] | string | null;

/**
 * Parses a history with one transaction per line: its start and end positions, and its operations.
 *
 *     0-1 append x 1, r y [1 2]        (list-append)
 *     2-5 info: w x 2, r y             (rw-register; the result of the read is unknown)
 *
 *     6-7 p0 r x [1]                   (run by process 0)
 *
 * A transaction without a process gets a new one.
 */
export function listHistory(...lines: readonly string[]): ListTransaction[] {
  return lines.map((line, process) => parse(line, process, listOf));
}

export function registerHistory(...lines: readonly string[]): RegisterTransaction[] {
  return lines.map((line, process) =>
    parse(line, process, (text) => (text === 'nil' ? null : text)),
  );
}

function listOf(text: string): readonly string[] {
  return text
    .slice(1, -1)
    .split(' ')
    .filter((it) => it !== '');
}

function parse<R extends Read>(
  line: string,
  process: number,
  readOf: (text: string) => R,
): Transaction<R> {
  const match = /^(\d+)-(\d+)\s+(?:p(\d+) )?(?:(info|fail): )?(.*)$/.exec(line.trim());
  if (match === null) throw new Error(`not a transaction: ${line}`);
  const [, begin = '', end = '', client = process, outcome = 'ok', steps = ''] = match;
  const operations = steps.split(', ').map((step): MicroOperation<R> => {
    const [, verb, key = '', value = ''] = /^(\w+) (\w+) ?(.*)$/.exec(step) ?? [];
    if (verb !== 'r') return { kind: 'write', key, value };
    return { kind: 'read', key, value: value === '' ? undefined : readOf(value) };
  });
  return transaction(
    Number(client),
    outcome as TransactionOutcome,
    Number(begin),
    Number(end),
    operations,
  );
}

export function transaction<R>(
  process: number,
  outcome: TransactionOutcome,
  begin: number,
  end: number,
  operations: readonly MicroOperation<R>[],
): Transaction<R> {
  const moment = (rank: number) => ({ rank, line: rank + 1, index: undefined, timeNs: undefined });
  return { process, outcome, invoked: moment(begin), completed: moment(end), operations };
}

export interface SimulationOptions {
  readonly random: () => number;
  readonly transactions: number;
  readonly processes: number;
  readonly keys: number;
  readonly maxLength: number;
  /** The number of writes after which a key is replaced by a new one. */
  readonly writesPerKey: number;
  /** The probability that a transaction's outcome is indeterminate. */
  readonly info: number;
  /** The probability that a transaction fails. */
  readonly fail: number;
}

interface OpenTransaction {
  readonly process: number;
  readonly begin: number;
  readonly requested: readonly MicroOperation<Read>[];
  done: readonly MicroOperation<Read>[] | 'failed' | undefined;
}

/**
 * Generates a strictly serializable history, by simulating a store that executes each transaction atomically at some
 * point between its invocation and its completion.
 */
export function simulateHistory(kind: 'list', options: SimulationOptions): ListTransaction[];
export function simulateHistory(
  kind: 'register',
  options: SimulationOptions,
): RegisterTransaction[];
export function simulateHistory(
  kind: 'list' | 'register',
  options: SimulationOptions,
): Transaction<never>[] {
  const { random, processes, info, fail } = options;
  const below = (n: number): number => Math.floor(random() * n);
  const store = new Map<string, Read>();
  const nextTransaction = transactionGenerator(options, below);
  const running: OpenTransaction[] = [];
  const free = Array.from({ length: processes }, (_, it) => it);
  const ended: (Transaction<Read> & { readonly begin: number })[] = [];
  let rank = 0;
  let begun = 0;
  let nextProcess = processes;

  const execute = (it: OpenTransaction): void => {
    it.done =
      random() < fail
        ? 'failed'
        : it.requested.map((step) => {
            const { kind: verb, key, value } = step;
            const before = store.get(key) ?? (kind === 'list' ? [] : null);
            if (verb === 'read') return { ...step, value: before };
            store.set(key, kind === 'list' ? [...(before as readonly string[]), value] : value);
            return step;
          });
  };
  const end = (it: OpenTransaction): void => {
    running.splice(running.indexOf(it), 1);
    const isInfo = it.done === undefined || random() < info;
    const outcome = isInfo ? 'info' : it.done === 'failed' ? 'fail' : 'ok';
    const operations = outcome === 'ok' && Array.isArray(it.done) ? it.done : it.requested;
    const { process, begin } = it;
    ended.push({ ...transaction(process, outcome, begin, rank++, operations), begin });
    free.push(isInfo ? nextProcess++ : process);
  };
  while (begun < options.transactions || running.length > 0) {
    const it = running[below(running.length)];
    if (begun < options.transactions && free.length > 0 && (it === undefined || random() < 0.4)) {
      const process = free.splice(below(free.length), 1)[0] ?? 0;
      running.push({ process, begin: rank++, requested: nextTransaction(), done: undefined });
      begun++;
    } else if (it !== undefined && it.done === undefined && random() < 0.98) execute(it);
    else if (it !== undefined && (it.done !== undefined || random() < info)) end(it);
  }
  ended.sort((a, b) => a.begin - b.begin);
  return ended.map(({ begin: _, ...it }) => it) as unknown as Transaction<never>[];
}

function transactionGenerator(
  { random, keys, maxLength, writesPerKey }: SimulationOptions,
  below: (n: number) => number,
): () => readonly MicroOperation<Read>[] {
  const pool = Array.from({ length: keys }, (_, it) => ({ key: it, writes: 0 }));
  let nextKey = keys;
  return () =>
    Array.from({ length: 1 + below(maxLength) }, () => {
      const slot = below(pool.length);
      const it = pool[slot] ?? { key: 0, writes: 0 };
      const key = String(it.key);
      if (random() < 0.5) return { kind: 'read', key, value: undefined };
      it.writes++;
      if (it.writes >= writesPerKey) pool[slot] = { key: nextKey++, writes: 0 };
      return { kind: 'write', key, value: String(it.writes) };
    });
}
