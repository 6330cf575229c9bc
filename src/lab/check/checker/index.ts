/** Checks histories against consistency models, and explains violations. All functions are pure. */

export { observationOf } from '../../model/workload/observation.ts';
export type { Call } from './calls.ts';
export {
  type CheckResult,
  type Counterexample,
  checkHistory,
  type KeyResult,
  type Verdict,
} from './check.ts';
export { Clients } from './clients.ts';
export {
  type CounterAdd,
  type CounterFindings,
  type CounterHistory,
  type CounterRead,
  checkCounter,
} from './counter.ts';
export { type CounterDisorder, findCounterDisorder } from './counter-order.ts';
export { type DeadEnd, deadEndsOf } from './dead-ends.ts';
export { describeResult, showContents, showOperation, showValue, whyNot } from './describe.ts';
export {
  checkGrowOnlySet,
  type SetAdd,
  type SetFindings,
  type SetHistory,
  type SetRead,
} from './grow-only-set.ts';
export {
  type Contents,
  type History,
  type KeyHistory,
  MalformedHistory,
  type Moment,
  type Operation,
  type Value,
} from './history.ts';
export { readJepsenHistory } from './jepsen.ts';
export { checkKafka } from './kafka/check.ts';
export { reasonsOfKafka } from './kafka/describe.ts';
export type { KafkaOperation, Offsets, Placed } from './kafka/operation.ts';
export { type MinimalPart, minimize } from './minimize.ts';
export { type EventValue, type HistoryEvent, Pairing } from './pairing.ts';
export type { Range } from './reachable-sums.ts';
export { readHistory, readHistoryWith } from './read-history.ts';
export type { RegisterRules } from './register.ts';
export { findSetDisorder, type SetDisorder } from './set-order.ts';
export {
  type AnomalyName,
  allModelNames,
  checkListAppend,
  checkRwRegister,
  type ModelName,
  modelNamed,
  type RegisterTransaction,
  reasonsOfTransactions,
  type Transaction,
  type TransactionsResult,
} from './transactions/index.ts';
export { findRepeatedIds, type GivenId } from './unique.ts';
