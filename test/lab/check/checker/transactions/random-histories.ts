/**
 * Generates random histories without simulating a store: each read returns a random version of its key. Most of these
 * histories are invalid, but usually only a combination of several reads reveals that.
 */

import type {
  MicroOperation,
  Transaction,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';
import { transaction } from './histories.ts';
import type { Kind } from './version-orders.ts';

type Read = readonly string[] | string | null;
type Steps = readonly MicroOperation<Read>[];

const keyNames = ['x', 'y', 'z'];

/** The maximum number of writes to one key. Small, because all their orders are tried. */
const maxWrites = 3;

export function randomHistory(kind: Kind, random: () => number): readonly Transaction<never>[] {
  const below = (n: number): number => Math.floor(random() * n);
  const keys = keyNames.slice(0, 1 + below(3));
  const counts = new Map<string, number>();
  const step = (): MicroOperation<Read> => {
    const key = keys[below(keys.length)] ?? 'x';
    const count = counts.get(key) ?? 0;
    if (random() < 0.5 || count === maxWrites) return { kind: 'read', key, value: undefined };
    counts.set(key, count + 1);
    return { kind: 'write', key, value: String(count + 1) };
  };
  const requested = Array.from({ length: 2 + below(4) }, () =>
    Array.from({ length: 1 + below(4) }, step),
  );
  const times = randomIntervals(requested.length, random);
  const orders = new Map(keys.map((key) => [key, randomVersionOrder(requested, key, random)]));
  return requested.map((steps, at) => {
    const { process = 0, begin = 0, end = 0 } = times[at] ?? {};
    const outcome = random() < 0.07 ? 'info' : 'ok';
    const done = outcome === 'ok' ? withReads(kind, steps, at, orders, random) : steps;
    return transaction(process, outcome, begin, end, done);
  }) as unknown as Transaction<never>[];
}

interface Writes {
  readonly writer: number;
  readonly values: readonly string[];
}

function randomVersionOrder(
  requested: readonly Steps[],
  key: string,
  random: () => number,
): readonly Writes[] {
  const writes = requested.map((steps, writer) => ({
    writer,
    values: steps.flatMap((it) => (it.kind === 'write' && it.key === key ? [it.value] : [])),
  }));
  return writes
    .filter(({ values }) => values.length > 0)
    .map((it) => ({ it, place: random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ it }) => it);
}

/** Fills in random read results. A transaction usually sees a single version of each key, plus its own writes. */
function withReads(
  kind: Kind,
  steps: Steps,
  reader: number,
  orders: ReadonlyMap<string, readonly Writes[]>,
  random: () => number,
): Steps {
  const seen = new Map<string, readonly string[]>();
  const ownWrites = new Map<string, readonly string[]>();
  return steps.map((step) => {
    const { key } = step;
    const written = ownWrites.get(key) ?? [];
    if (step.kind === 'write') {
      ownWrites.set(key, [...written, step.value]);
      return step;
    }
    const order = orders.get(key) ?? [];
    const ownPosition = order.findIndex(({ writer }) => writer === reader);
    const others =
      kind === 'list' && ownPosition >= 0
        ? order.slice(0, ownPosition)
        : order.filter(({ writer }) => writer !== reader);
    let version = seen.get(key);
    if (version === undefined || random() < 0.15) {
      const length = Math.floor(random() * (others.length + 1));
      version = others.slice(0, length).flatMap(({ values }) => values);
      seen.set(key, version);
    }
    if (kind === 'list') return { ...step, value: [...version, ...written] };
    const isOwn = written.length > 0 && random() < 0.9;
    return { ...step, value: (isOwn ? written : version).at(-1) ?? null };
  });
}

interface Interval {
  readonly process: number;
  readonly begin: number;
  end: number;
}

/** Generates intervals for sequential clients, with varying overlap. */
function randomIntervals(count: number, random: () => number): readonly Interval[] {
  const overlap = random();
  const free = [0, 1, 2, 3, 4];
  const running: Interval[] = [];
  const times: Interval[] = [];
  for (let rank = 0; rank < 2 * count; rank++) {
    const mayBegin = times.length < count && free.length > 0;
    if (running.length === 0 || (mayBegin && random() < overlap)) {
      const [process = 0] = free.splice(Math.floor(random() * free.length), 1);
      const it = { process, begin: rank, end: rank };
      times.push(it);
      running.push(it);
    } else {
      const [it] = running.splice(Math.floor(random() * running.length), 1);
      if (it === undefined) continue;
      it.end = rank;
      free.push(it.process);
    }
  }
  return times;
}
