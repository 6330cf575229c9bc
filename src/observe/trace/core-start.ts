/** Converts a Raft core's initial state to and from its trace record, so that a replay can recreate the core. */

import {
  asNodeId,
  defaultSettings,
  type Entry,
  type RaftOptions,
  type Settings,
} from '../../raft/index.ts';
import type { CoreStart } from './format.ts';

/** @param headStartTicks the number of ticks applied to the core right after its creation */
export function coreStartOf(options: RaftOptions<unknown>, headStartTicks: number): CoreStart {
  const { membership, seed, settings = defaultSettings, snapshot = null, entries = [] } = options;
  const { currentTerm = 0, votedFor = null } = options.hardState ?? {};
  const hardState = { currentTerm, votedFor } as CoreStart['hardState'];
  const start = { seed, membership, settings, hardState, snapshot, entries, headStartTicks };
  return options.incarnation === undefined ? start : { ...start, incarnation: options.incarnation };
}

export function raftOptionsOf(node: string, start: CoreStart): RaftOptions<unknown> {
  const { membership, seed, incarnation, hardState, snapshot } = start;
  return {
    id: asNodeId(node),
    membership,
    seed,
    incarnation,
    settings: start.settings as Settings,
    hardState,
    snapshot,
    entries: start.entries as readonly Entry<unknown>[],
  };
}
