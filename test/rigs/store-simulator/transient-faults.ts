/** Defines the temporary faults, such as a slow or full disk, from which recovery.ts expects a cluster to recover. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import type { BackgroundIoFault } from './background-io-faults.ts';
import type { Machine } from './machine.ts';

/**
 * Begins a fault, and returns a function that ends it. All machines that share a fault get the same random sequence.
 */
type BeginFault = (machine: Machine, rng: Rng) => () => void;

export type FaultKind =
  'failing reads' | 'a slow disk' | 'a frozen disk' | 'a full disk' | BackgroundIoFault;

function beginBackgroundIoFault(machine: Machine, fault: BackgroundIoFault): () => void {
  machine.backgroundIoFault = fault;
  return () => {
    machine.backgroundIoFault = null;
  };
}

export const faults: { readonly [kind in FaultKind]: BeginFault } = {
  'failing reads': ({ volume }, rng) => volume.failReads(rng.pick([0.2, 1, 1])),
  'a slow disk': ({ volume }, rng) => volume.slowDown(rng.pick([200, 1000, 2500])),
  'a frozen disk': ({ volume }) => volume.freeze(),
  'a full disk': ({ volume }, rng) => {
    volume.fill(rng.chance(0.5));
    return () => volume.release();
  },
  'a hung backup volume': (machine) => beginBackgroundIoFault(machine, 'a hung backup volume'),
  'DNS timeouts': (machine) => beginBackgroundIoFault(machine, 'DNS timeouts'),
};

export interface Fault {
  readonly kind: FaultKind | 'a partition';
  readonly target: 'leader' | 'follower' | 'learner' | 'all';
  /** Whether the affected members restart during the fault. */
  readonly restarts: boolean;
  /** Whether the same members have the fault a second time, right after they have recovered. Default: false. */
  readonly repeats?: boolean;
  /** The size of the bursts in steady-load.ts. Default: 2. */
  readonly burst?: number;
}

/** Replaces all members in turn, each as soon as the previous one reports that it is ready. */
export interface Replacement {
  readonly kind: 'a rolling replacement';
  readonly isGraceful: boolean;
  readonly keepsDisks: boolean;
  readonly keepsAddresses: boolean;
}

export type TransientFault = Fault | Replacement;

export function generateTransientFault(rng: Rng): TransientFault {
  if (rng.chance(0.3))
    return {
      kind: 'a rolling replacement',
      isGraceful: rng.chance(0.5),
      keepsDisks: rng.chance(0.4),
      keepsAddresses: rng.chance(0.6),
    };
  if (rng.chance(0.15))
    return {
      kind: 'a partition',
      target: rng.pick(['leader', 'follower', 'all'] as const),
      restarts: false,
      repeats: rng.chance(0.3),
    };
  return {
    kind: rng.pick(Object.keys(faults) as FaultKind[]),
    target: rng.pick(['leader', 'leader', 'follower', 'learner', 'all', 'all'] as const),
    restarts: rng.chance(0.25),
    repeats: rng.chance(0.3),
  };
}
