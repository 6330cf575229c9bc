/**
 * Checks a history of reads, writes and compare-and-sets for linearizability, and explains a violation. All functions
 * are pure.
 *
 * ```ts
 * import { readFileSync } from 'node:fs';
 * import { checkHistory, describeResult, readHistory } from 'raftwright/checker';
 *
 * const result = checkHistory(readHistory(readFileSync('history.jsonl', 'utf8')));
 * console.log(describeResult(result));
 * ```
 */

export {
  type CheckOptions,
  type CheckResult,
  type Counterexample,
  checkHistory,
  type KeyResult,
  type Placement,
  type Verdict,
} from './check/checker/check.ts';
export { describeResult } from './check/checker/describe.ts';
export {
  type CasOperation,
  type Contents,
  type History,
  type KeyHistory,
  MalformedHistory,
  type Moment,
  type Operation,
  type Outcome,
  type ReadOperation,
  type Value,
  type WriteOperation,
} from './check/checker/history.ts';
export { readHistory } from './check/checker/read-history.ts';
export type { RegisterRules } from './check/checker/register.ts';
export type { Observation } from './model/workload/observation.ts';
