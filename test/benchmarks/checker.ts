/**
 * Compares the checker with the textbook search in test/lab/check/checker/plain-search.ts, by CPU time and by the
 * number of undecided histories. Each class runs in a separate process.
 *
 * The histories are those of test/lab/check/checker/simulated.ts. One operation in twenty takes up to ten
 * times as long as the others. Of those that end with `info`, a quarter never take effect, and half may
 * take effect much later. A stale read or a double cas makes a history with unique values invalid; with few
 * values, many such histories are still valid.
 */

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Verdict } from '../../src/lab/check/checker/index.ts';
import type { Simulated } from '../lab/check/checker/simulated.ts';
import { type Benchmark, excerpt, firstMessageOf, formatNumber, median } from './benchmark.ts';
import type { Answer, Checked, Task } from './checker-child.ts';

/** Histories of the same kind, one for each seed. */
interface Class {
  readonly name: string;
  readonly histories: Omit<Simulated, 'seed'>;
  /** The correct verdict, if it is known. A result of `unknown` is always accepted. */
  readonly truth?: Verdict;
}

const count = 8;
const peerCount = 2;
const peerLimitMs = 500;
const unique = { values: 'unique' } as const;
const few = { values: 5 } as const;
const casOnly = { ...few, reads: 0, cas: 0.99 };
const mostlyCas = { ...few, reads: 0.3, cas: 0.68 };
const mostlyReads = { values: 20, reads: 0.9, cas: 0.05 } as const;

const long: readonly Class[] = [
  validClass('200 keys, 200 clients', { operations: 100_000, clients: 200, keys: 200, ...few }),
  validClass('one key, 5 clients', { operations: 100_000, clients: 5, ...few }),
  validClass('one key, 5 clients, unique values', { operations: 100_000, clients: 5, ...unique }),
];

const highlyConcurrent: readonly Class[] = [30, 100].flatMap((clients) => {
  const all = { operations: 2000, clients };
  return [
    validClass(`${clients} clients`, { ...all, ...few }),
    validClass(`${clients} clients, unique values`, { ...all, ...unique }),
    anomalousClass(
      `${clients} clients, unique values, a stale read`,
      { ...all, ...unique },
      'stale read',
    ),
    anomalousClass(
      `${clients} clients, unique values, a double cas`,
      { ...all, ...unique },
      'double cas',
    ),
    uncertainClass(`${clients} clients, mostly reads of 20 values, a stale read`, {
      ...all,
      ...mostlyReads,
      anomaly: 'stale read',
    }),
    validClass(`${clients} clients, mostly cas`, { ...all, ...mostlyCas }),
    uncertainClass(`${clients} clients, cas only, a double cas`, {
      ...all,
      ...casOnly,
      anomaly: 'double cas',
    }),
  ];
});

const indefinite: readonly Class[] = [30, 100].flatMap((clients) => {
  const all = { operations: 1000, clients, info: 0.05 };
  return [
    validClass(`${clients} clients`, { ...all, ...few }),
    validClass(`${clients} clients, unique values`, { ...all, ...unique }),
    anomalousClass(
      `${clients} clients, unique values, a stale read`,
      { ...all, ...unique },
      'stale read',
    ),
    uncertainClass(`${clients} clients, mostly reads of 20 values, a stale read`, {
      ...all,
      ...mostlyReads,
      anomaly: 'stale read',
    }),
    validClass(`${clients} clients, mostly cas`, { ...all, ...mostlyCas }),
  ];
});

export const checker: Benchmark = {
  name: 'checker',
  title: 'Deciding whether a history is linearizable',
  async measure(print) {
    const rows: (readonly string[])[] = [columns];
    for (const [operations, classes, runs] of [
      ['100,000', long, 3],
      ['2,000', highlyConcurrent, count],
      ['1,000, 5 % of them info', indefinite, count],
    ] as const) {
      for (const one of classes) {
        const row = [operations, ...(await rowOf(one, runs))];
        print(row.join('  '));
        if (shownClasses.includes(one.name)) rows.push(row);
      }
    }
    return [head, excerpt(rows, shownColumns, print), tail].join('\n\n');
  },
};

const head = `Simulated clients read, write and compare-and-set (cas) in equal shares, on one key with 5 values unless a row says
otherwise. With *unique values*, each value is written once. *Cas only* means 99 % cas, and in a *double cas* two of
them replace the same value.

Each row has ${count} histories; the first two rows have 3. Times are CPU time. The baseline is Wing and Gong's search
with memoization, which gets ${formatNumber(peerLimitMs / 1000, 1)} s for each of the first ${peerCount} histories.`;

const tail = `The checker returns \`unknown\` after 4,000,000 configurations. *Cas only* is the hardest class, because all
successful operations must form one path through five states, and some twenty are concurrent.`;

const columns = [
  'operations',
  'histories',
  'valid, invalid, unknown',
  'check: median, s',
  'max, s',
  'read: median, s',
  'peak MiB',
  'decided by the baseline',
];

/** The rows and columns of the summary table. The others appear only in the progress output. */
const shownClasses = [
  '200 keys, 200 clients',
  'one key, 5 clients',
  '100 clients',
  '100 clients, unique values, a stale read',
  '100 clients, cas only, a double cas',
];
const shownColumns = [
  'operations',
  'histories',
  'valid, invalid, unknown',
  'check: median, s',
  'max, s',
  'decided by the baseline',
];

/** @throws Error when a verdict is known to be wrong */
async function rowOf({ name, histories, truth }: Class, runs: number): Promise<readonly string[]> {
  const limitMs = peerLimitMs;
  const mine = await answerTo({ by: 'checker', histories, count: runs, limitMs });
  const peers = Math.min(runs, peerCount);
  const peer = await answerTo({ by: 'plain search', histories, count: peers, limitMs });
  for (const [at, { verdict }] of mine.checked.entries()) {
    const other = peer.checked[at]?.verdict ?? 'unknown';
    for (const known of [truth ?? 'unknown', other]) {
      if (verdict === 'unknown' || known === 'unknown' || known === verdict) continue;
      throw new Error(`${name}, history ${at + 1}: expected ${known}, got ${verdict}`);
    }
  }
  const verdicts = (['valid', 'invalid', 'unknown'] as const).map((it) => times(mine.checked, it));
  const decided = peers - times(peer.checked, 'unknown');
  const seconds = mine.checked.map(({ checkMs }) => checkMs / 1000);
  return [
    name,
    verdicts.join(', '),
    formatNumber(median(seconds), 2),
    formatNumber(Math.max(...seconds), 2),
    formatNumber(median(mine.checked.map(({ readMs }) => readMs / 1000)), 2),
    formatNumber(mine.residentMiB),
    `${decided} of ${peers}`,
  ];
}

function times(checked: readonly Checked[], verdict: Verdict): number {
  return checked.filter((it) => it.verdict === verdict).length;
}

function answerTo(task: Task): Promise<Answer> {
  const child = fork(fileURLToPath(new URL('checker-child.js', import.meta.url)));
  child.send(task);
  return firstMessageOf(child, task.by);
}

function validClass(name: string, histories: Class['histories']): Class {
  return { name, histories, truth: 'valid' };
}

/** Histories with unique values and an injected anomaly, which are never linearizable. */
function anomalousClass(
  name: string,
  histories: Class['histories'],
  anomaly: Simulated['anomaly'],
): Class {
  return { name, histories: { ...histories, ...(anomaly && { anomaly }) }, truth: 'invalid' };
}

/** Histories with an injected anomaly that may still be linearizable. */
function uncertainClass(name: string, histories: Class['histories']): Class {
  return { name, histories };
}
