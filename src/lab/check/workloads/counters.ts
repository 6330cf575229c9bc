/**
 * The workloads g-counter and pn-counter: as many adds as reads, and a final read by every
 * client. Deltas are the same as in Maelstrom: -5 to 4, without the negative ones for a grow-only
 * counter.
 */

import { addsAndReads, finalReads } from './adds-and-reads.ts';
import { checkCounterWorkload, counterClaim } from './counter-check.ts';
import { strictProtocol, validateInteger } from './strict-protocol.ts';
import type { WorkloadDefinition } from './workload-definition.ts';

/**
 * Defines a counter workload.
 *
 * @param minDelta the smallest delta of an add; the greatest is 4
 */
function counter(name: string, minDelta: number): WorkloadDefinition {
  return {
    name,
    functions: ['add', 'read'],
    concurrencyUnit: () => 1,
    consistencyModels: ['linearizable'],
    advisoryModels: ['linearizable'],
    answersAlone: (models) => !models.includes('linearizable'),
    claim: counterClaim,
    create: ({ rng }) =>
      addsAndReads(rng, () => ({
        f: 'add',
        key: null,
        value: rng.integer(minDelta, 5),
      })),
    protocol: strictProtocol({
      add: { toRequest: ({ value }) => ({ type: 'add', delta: value }), reply: 'add_ok' },
      read: {
        toRequest: () => ({ type: 'read' }),
        reply: 'read_ok',
        result: 'value',
        validate: validateInteger,
      },
    }),
    final: finalReads,
    check: checkCounterWorkload,
  };
}

export const gCounter: WorkloadDefinition = counter('g-counter', 0);
export const pnCounter: WorkloadDefinition = counter('pn-counter', -5);
