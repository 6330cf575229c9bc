/** Transient faults. recovery.ts tests a cluster with them. */

import type { Dice } from './dice.ts';
import type { Machine } from './machine.ts';
import type { SideFault } from './side-faults.ts';

/**
 * Begins a fault, and returns a function that ends it. All machines that share a fault get the same random sequence.
 */
type Begin = (machine: Machine, dice: Dice) => () => void;

export type FaultKind =
  | 'failing reads'
  | 'a slow disk'
  | 'a frozen disk'
  | 'a full disk'
  | SideFault;

function beginSideFault(machine: Machine, fault: SideFault): () => void {
  machine.sideFault = fault;
  return () => {
    machine.sideFault = null;
  };
}

export const faults: { readonly [kind in FaultKind]: Begin } = {
  'failing reads': ({ volume }, dice) => volume.failReads(dice.one([0.2, 1, 1])),
  'a slow disk': ({ volume }, dice) => volume.slowDown(dice.one([200, 1000, 2500])),
  'a frozen disk': ({ volume }) => volume.freeze(),
  'a full disk': ({ volume }, dice) => {
    volume.fill(dice.chance(0.5));
    return () => volume.release();
  },
  'a hung backup volume': (machine) => beginSideFault(machine, 'a hung backup volume'),
  'DNS timeouts': (machine) => beginSideFault(machine, 'DNS timeouts'),
};

export interface Fault {
  readonly kind: FaultKind | 'a partition';
  readonly target: 'leader' | 'follower' | 'learner' | 'all';
  /** Whether the affected members restart during the fault. */
  readonly restarts: boolean;
}

/** Replaces all members in turn, each as soon as the previous one reports that it is ready. */
export interface Replacement {
  readonly kind: 'a rolling replacement';
  readonly isGraceful: boolean;
  readonly keepsDisks: boolean;
  readonly keepsAddresses: boolean;
}

export type PassingFault = Fault | Replacement;

export function drawPassingFault(dice: Dice): PassingFault {
  if (dice.chance(0.3))
    return {
      kind: 'a rolling replacement',
      isGraceful: dice.chance(0.5),
      keepsDisks: dice.chance(0.4),
      keepsAddresses: dice.chance(0.6),
    };
  if (dice.chance(0.15))
    return {
      kind: 'a partition',
      target: dice.one(['leader', 'follower'] as const),
      restarts: false,
    };
  return {
    kind: dice.one(Object.keys(faults) as FaultKind[]),
    target: dice.one(['leader', 'leader', 'follower', 'learner', 'all', 'all'] as const),
    restarts: dice.chance(0.25),
  };
}
