/** Maelstrom's kafka workload: logs that clients append to and poll from. */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import {
  checkKafka,
  type KafkaOperation,
  MalformedHistory,
  type Offsets,
  type Placed,
  reasonsOfKafka,
} from '../checker/index.ts';
import { callsOf, type TracedCall } from './calls-of.ts';
import { KafkaLoad, messagesIn } from './kafka-load.ts';
import { strictProtocol, validateList } from './strict-protocol.ts';
import { textOf } from './value-text.ts';
import type { CheckContext, WorkloadDefinition, WorkloadResult } from './workload-definition.ts';

/**
 * An extra `--consistency-models` value, not in Maelstrom, that requires each key's offsets to be 0, 1, 2 and so on.
 */
const contiguousOffsets = 'contiguous-offsets';

function isOffset(value: Json | undefined): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function validateOffsets(value: Json): string | null {
  if (!isJsonObject(value)) return 'is not an object';
  // Some nodes return -1 for a key without a committed offset.
  const invalid = Object.entries(value).find(([, offset]) => !Number.isSafeInteger(offset));
  return invalid === undefined ? null : `has no offset for key ${invalid[0]}`;
}

function validateMessages(value: Json): string | null {
  if (!isJsonObject(value)) return 'is not an object';
  for (const [key, pairs] of Object.entries(value)) {
    const isList =
      validateList(pairs) === null &&
      messagesIn(pairs).every((it) => Array.isArray(it) && it.length === 2 && isOffset(it[0]));
    if (!isList) return `must have an array of [offset, message] for key ${key}`;
  }
  return null;
}

const protocol = strictProtocol({
  send: {
    toRequest: ({ key, value }) => ({ type: 'send', key, msg: value }),
    reply: 'send_ok',
    result: 'offset',
    validate: (offset) => (isOffset(offset) ? null : 'is not an offset'),
  },
  poll: {
    toRequest: ({ value }) => ({ type: 'poll', offsets: value }),
    reply: 'poll_ok',
    result: 'msgs',
    validate: validateMessages,
  },
  commit_offsets: {
    toRequest: ({ value }) => ({ type: 'commit_offsets', offsets: value }),
    reply: 'commit_offsets_ok',
  },
  list_committed_offsets: {
    toRequest: ({ value }) => ({ type: 'list_committed_offsets', keys: value }),
    reply: 'list_committed_offsets_ok',
    result: 'offsets',
    validate: validateOffsets,
    isReadOnly: true,
  },
});

export const kafka: WorkloadDefinition = {
  name: 'kafka',
  functions: ['send', 'poll', 'commit_offsets', 'list_committed_offsets'],
  concurrencyUnit: () => 1,
  consistencyModels: ['linearizable', contiguousOffsets],
  advisoryModels: ['linearizable', contiguousOffsets],
  // Unless linearizability is required, a node may assign offsets without a quorum, and make the messages visible
  // later.
  answersAlone: (models) => (models.includes('linearizable') ? false : 'sometimes'),
  claim: ({ consistencyModels }) =>
    consistencyModels.length === 0
      ? 'no message was lost, and none was delivered out of order'
      : `no message was lost, and none was delivered out of order: ${consistencyModels.join(', ')}`,
  create: ({ rng, options }) => new KafkaLoad(rng, options),
  protocol,
  // At the end, one client per node polls all keys, to check that every node has every message.
  final:
    ({ nodes }, load) =>
    (client) =>
      load instanceof KafkaLoad && client < nodes.length ? load.finalOperations(client) : [],
  check,
};

function check(
  events: Parameters<WorkloadDefinition['check']>[0],
  context: CheckContext,
): WorkloadResult {
  const { consistencyModels } = context;
  const result = checkKafka(callsOf(events, context.lineOf).map(operationOf), {
    linearizable: consistencyModels.includes('linearizable'),
    contiguous: consistencyModels.includes(contiguousOffsets),
  });
  return {
    verdict: result.verdict,
    reasons: reasonsOfKafka(result),
    figures: { ...result.figures, anomalies: { ...result.counts } },
  };
}

function operationOf(call: TracedCall): KafkaOperation {
  const { process, f, key, input: value, result, isFinal, invoked, completed } = call;
  // An operation that never completed has an unknown outcome, like one that timed out.
  const outcome = call.outcome === 'open' ? 'info' : call.outcome;
  const isOk = outcome === 'ok';
  const base = { process, outcome, invoked, completed, isFinal };
  const throwIfInvalid = (problem: string | null, line: number | undefined): void => {
    if (problem !== null) throw new MalformedHistory(line, `the value of a ${f} ${problem}`);
  };
  switch (f) {
    case 'send': {
      if (isOk && !isOffset(result)) throwIfInvalid('is not an offset', completed?.line);
      const offset = isOffset(result) ? result : undefined;
      return { ...base, f, key: textOfKey(key), message: textOf(value), offset };
    }
    case 'poll': {
      throwIfInvalid(validateOffsets(value), invoked.line);
      if (isOk) throwIfInvalid(validateMessages(result), completed?.line);
      return { ...base, f, asked: offsetsOf(value), messages: messagesOf(result) };
    }
    case 'commit_offsets': {
      throwIfInvalid(validateOffsets(value), invoked.line);
      return { ...base, f: 'commit', offsets: offsetsOf(value) };
    }
    default: {
      if (!Array.isArray(value)) throwIfInvalid('is not an array of keys', invoked.line);
      if (isOk) throwIfInvalid(validateOffsets(result), completed?.line);
      const keys = (value as readonly Json[]).map(textOfKey);
      // A negative offset means that no offset has been committed for the key.
      const offsets = new Map([...offsetsOf(result)].filter(([, offset]) => offset >= 0));
      return { ...base, f: 'list', keys, offsets };
    }
  }
}

/** Converts a key to a string. String keys are returned as they are, without JSON quotes. */
function textOfKey(key: Json): string {
  return typeof key === 'string' ? key : textOf(key);
}

function offsetsOf(value: Json): Offsets {
  if (!isJsonObject(value)) return new Map();
  return new Map(Object.entries(value).map(([key, offset]) => [key, offset as number]));
}

function messagesOf(value: Json): ReadonlyMap<string, readonly Placed[]> {
  if (!isJsonObject(value)) return new Map();
  return new Map(
    Object.entries(value).map(([key, pairs]) => [
      key,
      messagesIn(pairs).map(([offset, message]) => ({ offset, message: textOf(message) })),
    ]),
  );
}
