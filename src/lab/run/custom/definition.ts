/** Makes a workload of the test harness from a user's module. An operation's value is its request, and then its reply. */

import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileName } from '../../../common/file-name.ts';
import type { Json } from '../../../machine/json.ts';
import type { AnyCustomWorkload, Exchange } from '../../../maelstrom/custom-workload.ts';
import type { Body } from '../../../maelstrom/message.ts';
import { errorCompletion } from '../../check/workloads/strict-protocol.ts';
import type { WorkloadDefinition } from '../../check/workloads/workload-definition.ts';
import type { Rng } from '../../model/rng.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import type { Workload } from '../../model/workload/workload.ts';
import { appliedFolder } from './applied-order.ts';
import { checkCustomHistory, operationOf } from './check.ts';

export function customDefinition(custom: AnyCustomWorkload): WorkloadDefinition {
  const isQuery = (operation: ClientOperation): boolean =>
    operationOf(custom, requestOf(operation))?.kind === 'query';
  return {
    name: fileName(custom.name),
    isCustom: true,
    functions: Object.keys(custom.requests),
    concurrencyUnit: () => 1,
    consistencyModels: ['linearizable'],
    claim: () => 'the history is linearizable',
    validWord: 'linearizable',
    reusesClients: true,
    nodeEnv(directory) {
      const folder = resolve(directory, appliedFolder);
      mkdirSync(folder);
      return { RAFTWRIGHT_APPLIED: folder };
    },
    create: ({ rng }) => generatorOf(custom, rng),
    protocol: {
      toRequest: requestOf,
      toCompletion(operation, { in_reply_to: _request, msg_id: _id, ...reply }) {
        if (reply.type !== 'error') return { type: 'ok', value: reply as Json };
        return errorCompletion(reply, isQuery(operation));
      },
      unanswered: (operation, error) => ({ type: isQuery(operation) ? 'fail' : 'info', error }),
    },
    check: (events, context) => checkCustomHistory(custom, events, context),
  };
}

const requestOf = ({ f, value }: ClientOperation): Body => ({ type: f, ...(value as object) });

function generatorOf(custom: AnyCustomWorkload, rng: Rng): Workload<ClientOperation, Completion> {
  const exchanges = new Map<number, Exchange[]>();
  let count = 0;
  return {
    next(client) {
      const earlier = exchanges.getOrInsert(client, []);
      const { type, ...fields } = custom.generate?.(() => rng.fraction(), client, earlier) ?? {};
      if (typeof type !== 'string' || !Object.hasOwn(custom.requests, type))
        throw new TypeError(`generate has returned a request of an unknown type: ${type}`);
      return { f: type, key: null, value: structuredClone({ ...fields, op_id: ++count }) };
    },
    completed(client, operation, completion) {
      exchanges.get(client)?.push({ request: requestOf(operation), reply: replyOf(completion) });
    },
    replaceProcess() {},
  };
}

function replyOf(completion: Completion): Body | null {
  if (completion.type === 'ok') return structuredClone(completion.value) as Body;
  if (typeof completion.error === 'string') return null;
  const [code, text] = completion.error;
  return { type: 'error', code, text };
}
