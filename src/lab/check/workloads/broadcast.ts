/**
 * Maelstrom's broadcast workload. Nodes first receive a topology, which they may ignore. Half of the client operations
 * then broadcast consecutive integers, and half are reads. At the end, every client reads once. The broadcast messages
 * are checked as a grow-only set.
 */

import { addsAndReads, finalReads } from './adds-and-reads.ts';
import { checkSetWorkload, setClaim } from './set-check.ts';
import { strictProtocol, validateList, validateReplyFields } from './strict-protocol.ts';
import { makeTopology } from './topology.ts';
import type { WorkloadDefinition } from './workload-definition.ts';

export const broadcast: WorkloadDefinition = {
  name: 'broadcast',
  functions: ['broadcast', 'read'],
  concurrencyUnit: () => 1,
  consistencyModels: ['linearizable'],
  advisoryModels: ['linearizable'],
  answersAlone: (models) => !models.includes('linearizable'),
  claim: (context) => setClaim(context, 'message'),
  setUp({ nodes, options }) {
    const topology = makeTopology(options.topology, nodes);
    return () => ({
      request: { type: 'topology', topology },
      accept: (reply) => validateReplyFields(reply, 'topology_ok', []),
    });
  },
  create({ rng }) {
    let next = 0;
    return addsAndReads(rng, () => ({ f: 'broadcast', key: null, value: next++ }));
  },
  protocol: strictProtocol({
    broadcast: {
      toRequest: ({ value }) => ({ type: 'broadcast', message: value }),
      reply: 'broadcast_ok',
    },
    read: {
      toRequest: () => ({ type: 'read' }),
      reply: 'read_ok',
      result: 'messages',
      validate: validateList,
      isReadOnly: true,
    },
  }),
  final: finalReads,
  check: (events, context) =>
    checkSetWorkload(events, context, {
      add: 'broadcast',
      noun: 'message',
      attemptedKey: 'messages asked for',
    }),
};
