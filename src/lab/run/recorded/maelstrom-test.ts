/** Reads the options and the start time of a Maelstrom run from the beginning of `jepsen.log`. */

import type { RunFiles } from './files.ts';

export interface MaelstromTest {
  readonly workload: string | null;
  readonly nodes: readonly string[] | null;
  readonly concurrency: number | null;
  /** The mean latency between servers. */
  readonly latencyMs: number | null;
  readonly timeLimitSeconds: number | null;
  /** The Unix time, in milliseconds, at which the history starts. */
  readonly zeroMs: number | null;
  /** The consistency models that the run was checked against. Empty if the log lists none. */
  readonly consistencyModels: readonly string[];
  readonly facts: readonly (readonly [name: string, value: string])[];
}

/** Only the head of the log is read: the test options precede the nodes' output, which may be long. */
const readBytes = 512 * 1024;

/**
 * Reads a Maelstrom run's options from `jepsen.log`. Options that are not found are null, because the log format varies
 * between Jepsen versions.
 */
export function readMaelstromTest(files: RunFiles): MaelstromTest {
  const log = files.head('jepsen.log', readBytes);
  const number = (pattern: RegExp): number | null => {
    const text = pattern.exec(log)?.[1];
    return text === undefined ? null : Number(text);
  };
  const nodes = stringsIn(/:nodes\s+\[([^\]]*)\]/.exec(log)?.[1]);
  const argv = stringsIn(/:argv\s+[([]([^)\]]*)[)\]]/.exec(log)?.[1]);
  const concurrency = number(/:concurrency\s+(\d+)/);
  const rate = number(/:rate\s+([\d.]+)/);
  const latencyMs = number(/:latency\s+\{[^}]*:mean\s+([\d.]+)/) ?? number(/:latency\s+([\d.]+)/);
  const timeLimitSeconds = number(/:time-limit\s+(\d+)/);
  const models = /:consistency-models\s+[[(]([^\])]*)[\])]/.exec(log)?.[1] ?? '';
  const facts: [string, string][] = [];
  if (argv !== null) facts.push(['command line', ['maelstrom', ...argv].join(' ')]);
  if (nodes !== null) facts.push(['nodes', nodes.join(' ')]);
  if (concurrency !== null) facts.push(['clients', String(concurrency)]);
  if (rate !== null) facts.push(['rate', `${rate} operations per second`]);
  if (latencyMs !== null) facts.push(['latency between servers', `${latencyMs} ms on average`]);
  return {
    workload: /:workload\s+:([\w-]+)/.exec(log)?.[1] ?? null,
    nodes,
    concurrency,
    latencyMs,
    timeLimitSeconds,
    zeroMs: historyStartIn(log),
    consistencyModels: [...models.matchAll(/:([\w-]+)/g)].map(([, model = '']) => model),
    facts,
  };
}

/** All time zones differ from UTC by a multiple of this. */
const zoneStepMs = 15 * 60_000;

/**
 * Returns the Unix time at which the history starts, from Jepsen's "Relative time begins now" log line. That line uses
 * local time, although it is labelled `{GMT}`. The test's `:start-time` has a time zone and is only seconds earlier, so
 * rounding the difference gives the line's UTC offset, even across a daylight saving change.
 */
function historyStartIn(log: string): number | null {
  const [, day, time, ms] = /^(\S+) ([\d:]+),(\d{3}).*: Relative time begins now$/m.exec(log) ?? [];
  const localMs = Date.parse(`${day}T${time}.${ms}Z`);
  const startMs = Date.parse(/:start-time\s[^:]*"(\d{4}-[^"]+)"/.exec(log)?.[1] ?? '');
  const zeroMs = localMs - Math.round((localMs - startMs) / zoneStepMs) * zoneStepMs;
  return Number.isNaN(zeroMs) ? null : zeroMs;
}

/** Extracts the quoted strings, or returns null if there are none. */
function stringsIn(text: string | undefined): readonly string[] | null {
  const strings = [...(text ?? '').matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, it = '']) => it);
  return strings.length === 0 ? null : strings;
}
