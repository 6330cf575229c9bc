/**
 * Maelstrom's grow-only set workload. Half of the operations add consecutive integers, and half are reads. At the end,
 * every client reads once.
 */

import { addsAndReads, finalReads } from './adds-and-reads.ts';
import { checkSetWorkload, setClaim } from './set-check.ts';
import { strictProtocol, validateList } from './strict-protocol.ts';
import type { WorkloadDefinition } from './workload-definition.ts';

export const gSet: WorkloadDefinition = {
  name: 'g-set',
  functions: ['add', 'read'],
  concurrencyUnit: () => 1,
  consistencyModels: ['linearizable'],
  advisoryModels: ['linearizable'],
  answersAlone: (models) => !models.includes('linearizable'),
  claim: (context) => setClaim(context, 'element'),
  create({ rng }) {
    let next = 0;
    return addsAndReads(rng, () => ({ f: 'add', key: null, value: next++ }));
  },
  protocol: strictProtocol({
    add: { toRequest: ({ value }) => ({ type: 'add', element: value }), reply: 'add_ok' },
    read: {
      toRequest: () => ({ type: 'read' }),
      reply: 'read_ok',
      result: 'value',
      validate: validateList,
    },
  }),
  final: finalReads,
  check: (events, context) =>
    checkSetWorkload(events, context, {
      add: 'add',
      noun: 'element',
      attemptedKey: 'elements asked for',
    }),
};
