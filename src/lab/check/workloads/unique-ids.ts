/** The unique-ids workload: nodes generate ids, and no id may occur twice. */

import { findRepeatedIds } from '../checker/index.ts';
import { callsOf, successfulCalls } from './calls-of.ts';
import { describeClient, describeFindings, maxDescribed, truncate } from './describe-calls.ts';
import { strictProtocol } from './strict-protocol.ts';
import { textOf } from './value-text.ts';
import type {
  CheckContext,
  ClientEvent,
  WorkloadDefinition,
  WorkloadResult,
} from './workload-definition.ts';

function check(events: readonly ClientEvent[], context: CheckContext): WorkloadResult {
  const generated = successfulCalls(callsOf(events, context.lineOf), 'generate').map((call) => ({
    ...call,
    id: textOf(call.result),
  }));
  const repeated = findRepeatedIds(generated);
  const reasons = describeFindings(
    repeated,
    ({ id, calls }) => {
      const clients = calls.slice(0, maxDescribed).map((call) => describeClient(call, context));
      const more =
        calls.length > clients.length ? `, and ${calls.length - clients.length} more` : '';
      return `Not unique: ${truncate(id)} was given to ${clients.join(', ')}${more}.`;
    },
    'duplicate ids',
  );
  return {
    verdict: repeated.length > 0 ? 'invalid' : 'valid',
    reasons,
    figures: { 'ids given out': generated.length, 'given out more than once': repeated.length },
  };
}

export const uniqueIds: WorkloadDefinition = {
  name: 'unique-ids',
  functions: ['generate'],
  concurrencyUnit: () => 1,
  consistencyModels: [],
  answersAlone: () => true,
  claim: () => 'no id was given out twice',
  reusesClients: true,
  create: () => ({
    next: () => ({ f: 'generate', key: null, value: null }),
    replaceProcess: () => {},
  }),
  protocol: strictProtocol({
    generate: {
      toRequest: () => ({ type: 'generate' }),
      reply: 'generate_ok',
      result: 'id',
    },
  }),
  check,
};
