/** The echo workload as in Maelstrom: a node must return each string unchanged. */

import { callsOf, successfulCalls } from './calls-of.ts';
import { describeClient, describeFindings, truncate } from './describe-calls.ts';
import { strictProtocol } from './strict-protocol.ts';
import { textOf } from './value-text.ts';
import type {
  CheckContext,
  ClientEvent,
  WorkloadDefinition,
  WorkloadResult,
} from './workload-definition.ts';

function check(events: readonly ClientEvent[], context: CheckContext): WorkloadResult {
  const echoes = successfulCalls(callsOf(events, context.lineOf), 'echo');
  const wrong = echoes.filter(({ input, result }) => textOf(input) !== textOf(result));
  const reasons = describeFindings(
    wrong,
    (call) =>
      `Mismatch: ${truncate(textOf(call.input))} came back to ${describeClient(call, context)} as ${truncate(textOf(call.result))}.`,
    'mismatched echoes',
  );
  return {
    verdict: wrong.length > 0 ? 'invalid' : 'valid',
    reasons,
    figures: {
      'came back the same': echoes.length - wrong.length,
      'came back changed': wrong.length,
    },
  };
}

export const echo: WorkloadDefinition = {
  name: 'echo',
  functions: ['echo'],
  concurrencyUnit: () => 1,
  consistencyModels: [],
  answersAlone: () => true,
  claim: () => 'every echo matched its request',
  create: ({ rng }) => ({
    next: () => ({ f: 'echo', key: null, value: `Please echo ${rng.below(128)}` }),
    replaceProcess: () => {},
  }),
  protocol: strictProtocol({
    echo: {
      toRequest: ({ value }) => ({ type: 'echo', echo: value }),
      reply: 'echo_ok',
      result: 'echo',
    },
  }),
  check,
};
