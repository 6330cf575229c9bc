/**
 * Compares the checker with the textbook search in test/lab/check/checker/wing-gong-search.ts, by CPU time and by the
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
import type { SimulatedHistoryOptions } from '../lab/check/checker/simulated.ts';
import { type Benchmark, firstMessageOf, formatNumber, median, summaryTable } from './benchmark.ts';
import type { HistoryResult, Task, TaskResult } from './checker-child.ts';

/** Histories of the same kind, one for each seed. */
interface HistoryClass {
  readonly name: string;
  readonly histories: Omit<SimulatedHistoryOptions, 'seed'>;
  /** The correct verdict, if it is known. A result of `unknown` is always accepted. */
  readonly expectedVerdict?: Verdict;
}

const count = 8;
const baselineCount = 2;
const baselineLimitMs = 500;
const unique = { values: 'unique' } as const;
const few = { values: 5 } as const;
const casOnly = { ...few, reads: 0, cas: 0.99 };
const mostlyCas = { ...few, reads: 0.3, cas: 0.68 };
const mostlyReads = { values: 20, reads: 0.9, cas: 0.05 } as const;

const longHistories: readonly HistoryClass[] = [
  validClass('200 keys, 200 clients', { operations: 100_000, clients: 200, keys: 200, ...few }),
  validClass('one key, 5 clients', { operations: 100_000, clients: 5, ...few }),
  validClass('one key, 5 clients, unique values', { operations: 100_000, clients: 5, ...unique }),
];

const highlyConcurrent: readonly HistoryClass[] = [30, 100].flatMap((clients) => {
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

const indefinite: readonly HistoryClass[] = [30, 100].flatMap((clients) => {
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
      ['100,000', longHistories, 3],
      ['2,000', highlyConcurrent, count],
      ['1,000, 5 % of them info', indefinite, count],
    ] as const) {
      for (const one of classes) {
        const row = [operations, ...(await rowOf(one, runs))];
        print(row.join('  '));
        if (shownClasses.includes(one.name)) rows.push(row);
      }
    }
    return [head, summaryTable(rows, shownColumns, print), tail].join('\n\n');
  },
};

const head = `Simulated clients read, write and compare-and-set (cas) in equal shares, on one key with 5 values unless a row says
otherwise. With *unique values*, each value is written once. *Cas only* means 99 % cas, and in a *double cas* two of
them replace the same value.

Each row has ${count} histories; the first two rows have 3. Times are CPU time. The baseline is Wing and Gong's search
with memoization, which gets ${formatNumber(baselineLimitMs / 1000, 1)} s for each of the first ${baselineCount} histories.`;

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
async function rowOf(
  { name, histories, expectedVerdict }: HistoryClass,
  runs: number,
): Promise<readonly string[]> {
  const limitMs = baselineLimitMs;
  const result = await runInChild({ by: 'checker', histories, count: runs, limitMs });
  const baselineRuns = Math.min(runs, baselineCount);
  const baseline = await runInChild({
    by: 'plain search',
    histories,
    count: baselineRuns,
    limitMs,
  });
  for (const [at, { verdict }] of result.checked.entries()) {
    const other = baseline.checked[at]?.verdict ?? 'unknown';
    for (const known of [expectedVerdict ?? 'unknown', other]) {
      if (verdict === 'unknown' || known === 'unknown' || known === verdict) continue;
      throw new Error(`${name}, history ${at + 1}: expected ${known}, got ${verdict}`);
    }
  }
  const verdicts = (['valid', 'invalid', 'unknown'] as const).map((it) =>
    countVerdicts(result.checked, it),
  );
  const decided = baselineRuns - countVerdicts(baseline.checked, 'unknown');
  const seconds = result.checked.map(({ checkMs }) => checkMs / 1000);
  return [
    name,
    verdicts.join(', '),
    formatNumber(median(seconds), 2),
    formatNumber(Math.max(...seconds), 2),
    formatNumber(median(result.checked.map(({ readMs }) => readMs / 1000)), 2),
    formatNumber(result.residentMiB),
    `${decided} of ${baselineRuns}`,
  ];
}

function countVerdicts(checked: readonly HistoryResult[], verdict: Verdict): number {
  return checked.filter((it) => it.verdict === verdict).length;
}

function runInChild(task: Task): Promise<TaskResult> {
  const child = fork(fileURLToPath(new URL('checker-child.ts', import.meta.url)));
  child.send(task);
  return firstMessageOf(child, task.by);
}

function validClass(name: string, histories: HistoryClass['histories']): HistoryClass {
  return { name, histories, expectedVerdict: 'valid' };
}

/** Histories with unique values and an injected anomaly, which are never linearizable. */
function anomalousClass(
  name: string,
  histories: HistoryClass['histories'],
  anomaly: SimulatedHistoryOptions['anomaly'],
): HistoryClass {
  return {
    name,
    histories: { ...histories, ...(anomaly && { anomaly }) },
    expectedVerdict: 'invalid',
  };
}

/** Histories with an injected anomaly that may still be linearizable. */
function uncertainClass(name: string, histories: HistoryClass['histories']): HistoryClass {
  return { name, histories };
}
