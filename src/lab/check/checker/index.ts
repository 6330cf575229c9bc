/**
 * Checks histories against consistency models, and explains violations. All functions are pure.
 *
 * ```ts
 * import { readFileSync } from 'node:fs';
 * import { checkHistory, describeResult, readHistory } from 'raftwright/checker';
 *
 * const result = checkHistory(readHistory(readFileSync('history.jsonl', 'utf8')));
 * console.log(describeResult(result));
 * ```
 */

export { type Observation, observationOf } from '../../model/workload/observation.ts';
export type { AnsweredCall, Call } from './calls.ts';
export {
  type CheckOptions,
  type CheckResult,
  type Counterexample,
  checkHistory,
  type KeyResult,
  type Placement,
  type Verdict,
} from './check.ts';
export { Clients } from './clients.ts';
export {
  type CounterAdd,
  type CounterFindings,
  type CounterHistory,
  type CounterRead,
  checkCounter,
  type ImpossibleValue,
  type WrongSum,
} from './counter.ts';
export { type CounterDisorder, findCounterDisorder } from './counter-order.ts';
export { type DeadEnd, deadEndsOf } from './dead-ends.ts';
export { describeResult, showContents, showOperation, showValue, whyNot } from './describe.ts';
export {
  checkGrowOnlySet,
  type DisputedElement,
  type DuplicatedElement,
  type LostElement,
  type SetAdd,
  type SetFindings,
  type SetHistory,
  type SetRead,
  type StaleElement,
  type UnexpectedElement,
} from './grow-only-set.ts';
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
} from './history.ts';
export { readJepsenHistory } from './jepsen.ts';
export { readJsonlHistory } from './jsonl.ts';
export {
  type KafkaAnomaly,
  type KafkaAnomalyName,
  kafkaAnomalyNames,
  kafkaMeaningOf,
} from './kafka/anomaly.ts';
export { checkKafka, type KafkaResult, type KafkaRules } from './kafka/check.ts';
export { reasonsOfKafka } from './kafka/describe.ts';
export type {
  Commit,
  KafkaOperation,
  List,
  Offsets,
  Placed,
  Poll,
  Send,
} from './kafka/operation.ts';
export { type MinimalPart, type MinimizeOptions, minimize } from './minimize.ts';
export { type EventValue, type HistoryEvent, Pairing } from './pairing.ts';
export type { Range } from './reachable-sums.ts';
export { readHistory } from './read-history.ts';
export type { RegisterRules } from './register.ts';
export { findSetDisorder, type SetDisorder } from './set-order.ts';
export {
  type Anomaly,
  type AnomalyName,
  type AnyTransaction,
  allModelNames,
  anomalyNames,
  type CycleAnomaly,
  type CycleStep,
  checkListAppend,
  checkRwRegister,
  type DecidedOrder,
  type FoundAnomaly,
  type ListRead,
  type ListTransaction,
  type MicroOperation,
  type ModelName,
  meaningOf,
  modelNamed,
  modelNames,
  type PlainAnomaly,
  type Reason,
  type RegisterRead,
  type RegisterTransaction,
  reasonsOfTransactions,
  type Transaction,
  type TransactionOutcome,
  type TransactionsResult,
  type VersionCycle,
  type VersionReason,
  type VersionStep,
} from './transactions/index.ts';
export { findRepeatedIds, type GivenId, type RepeatedId } from './unique.ts';
