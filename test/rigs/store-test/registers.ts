/**
 * Converts the requests of a store test to the history format of the other tests: reads, writes and compare-and-sets on
 * one register per key. A transaction becomes one operation on each of its keys. This history must be linearizable
 * regardless of the revisions that the store reports, so it also serves as an independent check.
 */

import {
  type CheckResult,
  checkHistory,
  type MinimalPart,
  minimize,
} from '../../../src/lab/check/checker/index.ts';
import { asCheckerHistory } from '../../../src/lab/check/workloads/checker-history.ts';
import type { ClientEvent } from '../../../src/lab/model/history/history.ts';
import type { Call } from './checker/checker.ts';

type Operation = Pick<ClientEvent, 'f' | 'key' | 'value'>;

/** Returns synthetic writes that initialize every key to null, which represents a missing key. */
function initialWrites(calls: readonly Call[]): ClientEvent[] {
  const keys = new Set(calls.flatMap((call) => operationsOf(call).map(({ key }) => key)));
  const firstMs = calls.reduce((ms, { startMs }) => Math.min(ms, startMs), Number.MAX_VALUE);
  const time = Math.round(firstMs * 1e6) - 1;
  return [...keys].flatMap((key) =>
    (['invoke', 'ok'] as const).map((type) => ({
      time,
      process: 0,
      type,
      f: 'write',
      key,
      value: null,
    })),
  );
}

/**
 * Returns the events in time order, assigned to processes so that each has one operation in flight at a time.
 *
 * @param isPlain if true, a successful transaction that reads and writes a key counts as a plain write of that key. Any
 * violation that is still detectable then has a much smaller counterexample
 */
export function registerEvents(calls: readonly Call[], isPlain = false): ClientEvent[] {
  const timePoints = calls.flatMap((call) => {
    const operations = operationsOf(call, isPlain);
    const { startMs, endMs } = call;
    return [
      { atMs: startMs, isEnd: false, call, operations },
      { atMs: endMs, isEnd: true, call, operations },
    ];
  });
  // Events with the same time count as concurrent.
  timePoints.sort((a, b) => a.atMs - b.atMs || Number(a.isEnd) - Number(b.isEnd));
  const events = initialWrites(calls);
  const processes = new Map<Operation, number>();
  const free: number[] = [];
  let count = 0;
  for (const { atMs, isEnd, call, operations } of timePoints) {
    for (const operation of operations) {
      const process = processes.get(operation) ?? free.pop() ?? count++;
      processes.set(operation, process);
      if (isEnd) free.push(process);
      const { f, key, value } = operation;
      const type = isEnd ? typeOf(call) : 'invoke';
      const eventValue = f === 'read' && !isEnd ? null : value;
      events.push({ time: Math.round(atMs * 1e6), process, type, f, key, value: eventValue });
    }
  }
  return events;
}

function typeOf({ answer }: Call): 'ok' | 'fail' | 'info' {
  if (answer.kind === 'ok') return 'ok';
  return answer.kind === 'refused' ? 'fail' : 'info';
}

/** Returns the per-key operations that can be inferred from a request and its response. */
function operationsOf({ condition, reads, writes, answer }: Call, isPlain = false): Operation[] {
  const isOk = answer.kind === 'ok';
  const found = new Map<string, string | null>();
  if (isOk) for (const [at, key] of reads.entries()) found.set(key, answer.values[at] ?? null);
  // A transaction writes only if its comparison holds. So if there is no response, assume that the comparison held.
  if (condition !== null && (!isOk || answer.succeeded)) found.set(condition.key, condition.value);
  const written = isOk && !answer.succeeded ? [] : writes;
  const changes = written.map(({ key, value }): Operation => {
    const before = found.get(key);
    found.delete(key);
    return before === undefined || (isOk && isPlain)
      ? { f: 'write', key, value }
      : { f: 'cas', key, value: [before, value] };
  });
  if (!isOk) return changes;
  return [...changes, ...[...found].map(([key, value]): Operation => ({ f: 'read', key, value }))];
}

export interface Registers {
  readonly events: readonly ClientEvent[];
  readonly checked: CheckResult;
}

/**
 * Checks per-key linearizability. First checks the history with successful cas operations treated as plain writes,
 * which gives smaller counterexamples.
 */
export function checkRegisters(calls: readonly Call[]): Registers {
  const check = (isPlain: boolean): Registers => {
    const events = registerEvents(calls, isPlain);
    return { events, checked: checkHistory(asCheckerHistory(events)) };
  };
  const plain = check(true);
  return plain.checked.verdict === 'invalid' ? plain : check(false);
}

/** Returns a minimized counterexample for the first non-linearizable key, or null if there is none. */
export function minimalCounterexample({ keys }: CheckResult): CheckResult | null {
  for (const key of keys) {
    if (key.verdict !== 'invalid') continue;
    const part: MinimalPart = minimize(key.history, key.counterexample);
    return checkHistory({ keys: [part.history] });
  }
  return null;
}
