/**
 * Code shared by the txn-list-append and txn-rw-register workloads. Generates random transactions of reads and writes
 * as Maelstrom does, and sends each to one node in a single request.
 */

import { canonicalJson, type Json } from '../../../machine/json.ts';
import type { AnswersAlone } from '../../model/history/availability-bound.ts';
import type { Rng } from '../../model/rng.ts';
import type { ClientOperation } from '../../model/workload/client-operation.ts';
import type { Workload } from '../../model/workload/workload.ts';
import {
  type AnomalyName,
  allModelNames,
  MalformedHistory,
  type ModelName,
  modelNamed,
  reasonsOfTransactions,
  type Transaction,
  type TransactionsResult,
} from '../checker/index.ts';
import { ruledOutBy } from '../checker/transactions/models.ts';
import { callsOf, type TracedCall } from './calls-of.ts';
import { KeyPool } from './key-pool.ts';
import { strictProtocol } from './strict-protocol.ts';
import { textOf } from './value-text.ts';
import type {
  CheckContext,
  WorkloadDefinition,
  WorkloadOptions,
  WorkloadResult,
  WorkloadSetup,
} from './workload-definition.ts';

/** One read or write in a transaction, as `[operation, key, value]`. In a request, a read's value is null. */
type Step = readonly [verb: string, key: Json, value: Json];

export class TransactionWorkload implements Workload<ClientOperation> {
  readonly #rng: Rng;
  readonly #maxLength: number;
  readonly #writeVerb: string;
  readonly #pool: KeyPool;

  constructor(rng: Rng, options: WorkloadOptions, writeVerb: string) {
    this.#rng = rng;
    this.#maxLength = options.maxTxnLength;
    this.#writeVerb = writeVerb;
    this.#pool = new KeyPool(rng, options.keyCount, options.maxWritesPerKey);
  }

  next(): ClientOperation {
    const length = this.#rng.integer(1, this.#maxLength + 1);
    return { f: 'txn', key: null, value: Array.from({ length }, () => this.#step()) };
  }

  /** Does nothing, because this workload keeps no per-client state. */
  replaceProcess(): void {}

  #step(): Step {
    if (this.#rng.chance(0.5)) return ['r', this.#pool.pickReadKey(), null];
    const { key, value } = this.#pool.pickWrite();
    return [this.#writeVerb, key, value];
  }
}

/** The parts that differ between list-append and rw-register. */
export interface TransactionKind<Read> {
  readonly name: string;
  /** The name of the write operation in requests: `append` or `w`. */
  readonly writeVerb: string;
  /** Parses the result of a read. Returns undefined if it is invalid. */
  readonly readOf: (value: Json) => Read | undefined;
  /** Describes a valid read result for error messages, such as "an array or null". */
  readonly expected: string;
  readonly check: (
    transactions: readonly Transaction<Read>[],
    models: readonly ModelName[],
  ) => TransactionsResult;
  /** Returns the sentence printed after "VALID:", given the consistency models that were checked. */
  readonly claimOf: (models: string) => string;
}

export function transactionWorkload<Read>(kind: TransactionKind<Read>): WorkloadDefinition {
  return {
    name: kind.name,
    functions: ['txn'],
    concurrencyUnit: () => 1,
    consistencyModels: allModelNames,
    answersAlone: (models) => mayAnswerAlone(kind, modelsOf({ consistencyModels: models })),
    claim: (context) => kind.claimOf(modelsOf(context).join(', ')),
    reusesClients: true,
    create: ({ rng, options }: WorkloadSetup) =>
      new TransactionWorkload(rng, options, kind.writeVerb),
    protocol: strictProtocol({
      txn: {
        toRequest: ({ value }) => ({ type: 'txn', txn: value }),
        reply: 'txn_ok',
        result: 'txn',
        validate: (result, { value }) => validateReply(kind, value, result),
      },
    }),
    check: (events, context) => checkTransactions(kind, callsOf(events, context.lineOf), context),
  };
}

/** Returns the consistency models to check. Defaults to strict serializability, as Maelstrom does. */
function modelsOf({ consistencyModels }: Pick<CheckContext, 'consistencyModels'>): ModelName[] {
  const requested = consistencyModels.flatMap((name) => modelNamed(name) ?? []);
  return requested.length > 0 ? [...new Set(requested)] : ['strict-serializable'];
}

/**
 * Whether the consistency models allow a node to answer a transaction without contacting a majority. Returns false if
 * they forbid stale reads. Returns `sometimes` if writes need coordination, because a read-only transaction can still
 * use an old snapshot. Appends need coordination in any model in which a transaction reads its own appends, because all
 * nodes must then agree on the element's position.
 */
function mayAnswerAlone(
  { writeVerb }: Pick<TransactionKind<unknown>, 'writeVerb'>,
  models: readonly ModelName[],
): AnswersAlone {
  const rulesOut = (name: AnomalyName): boolean => models.some((it) => ruledOutBy(it).has(name));
  if (rulesOut('G-single-realtime')) return false;
  const seesOwnAppends = writeVerb === 'append' && rulesOut('internal');
  return rulesOut('lost-update') || rulesOut('G0-realtime') || seesOwnAppends ? 'sometimes' : true;
}

/**
 * Checks that a reply repeats the request's operations, with the read results filled in. Returns the problem, or null.
 */
function validateReply<Read>(
  kind: TransactionKind<Read>,
  requested: Json,
  result: Json,
): string | null {
  const steps = requested as readonly Step[];
  if (!Array.isArray(result)) return 'is not an array';
  if (result.length !== steps.length) {
    return `has length ${result.length}, but the request had length ${steps.length}`;
  }
  for (const [position, [verb, key, value]] of steps.entries()) {
    const step: Json = result[position] ?? null;
    if (!Array.isArray(step) || step.length !== 3)
      return `has a step ${position} that is not a three-element array`;
    const isSame = step[0] === verb && canonicalJson(step[1]) === canonicalJson(key);
    if (!isSame) return `has a step ${position} that does not match the request`;
    if (verb !== 'r') {
      if (canonicalJson(step[2]) !== canonicalJson(value)) {
        return `has a step ${position} that writes a different value than requested`;
      }
    } else if (kind.readOf(step[2]) === undefined) {
      return `has a step ${position} whose read is not ${kind.expected}`;
    }
  }
  return null;
}

function checkTransactions<Read>(
  kind: TransactionKind<Read>,
  calls: readonly TracedCall[],
  context: CheckContext,
): WorkloadResult {
  const transactions = calls.map((call) => transactionOf(kind, call));
  const result = kind.check(transactions, modelsOf(context));
  return {
    verdict: result.verdict,
    reasons: reasonsOfTransactions(result),
    figures: { ...result.figures, anomalies: { ...result.counts } },
  };
}

/** Maps `read` and `write`, as used by Knossos and older Jepsen histories, to `r` and `w`. */
const shortVerbs: ReadonlyMap<Json, string> = new Map([
  ['read', 'r'],
  ['write', 'w'],
]);

/** Whether a reply has the steps of the request, apart from the values that were read. */
function matchesRequest(value: Json, requested: Json): boolean {
  // Some tools record a null invocation value, and list the transaction's operations only in the completion event.
  if (!Array.isArray(requested) || !Array.isArray(value)) return requested === null;
  const stepOf = (step: Json): string => {
    const [verb = null, key = null, operand = null] = Array.isArray(step) ? step : [];
    const isRead = verb === 'r' || verb === 'read';
    return canonicalJson([verb, key, isRead ? null : operand]);
  };
  return (
    requested.length === value.length &&
    requested.every((it, at) => stepOf(it) === stepOf(value[at]))
  );
}

function transactionOf<Read>(kind: TransactionKind<Read>, call: TracedCall): Transaction<Read> {
  const { process, invoked, completed } = call;
  // A transaction that never completed has an unknown outcome, like one that timed out.
  const outcome = call.outcome === 'open' ? 'info' : call.outcome;
  const isOk = outcome === 'ok';
  const value = isOk ? call.result : call.input;
  const fail = (problem: string): never => {
    throw new MalformedHistory((isOk ? completed : invoked)?.line, problem);
  };
  if (!Array.isArray(value)) return fail('a transaction must be an array of steps');
  const operations = value.map((step: Json): Transaction<Read>['operations'][number] => {
    if (!Array.isArray(step) || step.length !== 3)
      return fail('a step must be a three-element array');
    const [rawVerb, key, operand] = step as unknown as Step;
    const verb = shortVerbs.get(rawVerb) ?? rawVerb;
    if (verb === kind.writeVerb) return { kind: 'write', key: textOf(key), value: textOf(operand) };
    if (verb !== 'r') return fail(`a step must be "r" or "${kind.writeVerb}", not ${textOf(verb)}`);
    if (!isOk) return { kind: 'read', key: textOf(key), value: undefined };
    const read = kind.readOf(operand);
    if (read === undefined) return fail(`a read must be ${kind.expected}, not ${textOf(operand)}`);
    return { kind: 'read', key: textOf(key), value: read };
  });
  if (isOk && !matchesRequest(value, call.input)) {
    return fail(`the steps of the response do not match the request in line ${invoked.line}`);
  }
  return { process, outcome, invoked, completed, operations };
}
