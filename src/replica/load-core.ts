import type { SessionCommand } from '../machine/session-command.ts';
import { defaultSettings, Raft, type RaftView } from '../raft/index.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { load } from './restoring.ts';
import { headStartTicks } from './ticks.ts';

/**
 * Creates a replica's Raft core from its log store, and restores its state machine.
 *
 * @param isHeld whether the core must get no ticks yet
 */
export async function loadCore<Command, Query, Result>(
  options: ReplicaOptions<Command, Query, Result>,
  isHeld?: (core: RaftView) => boolean,
): Promise<Raft<SessionCommand<Command>>> {
  const { id, membership, seed, incarnation, settings = defaultSettings } = options;
  const coreOptions = { id, membership, seed, incarnation, settings, ...(await load(options)) };
  const core = Raft.create<SessionCommand<Command>>(coreOptions);
  const ticks = isHeld?.(core.state) ? 0 : headStartTicks(coreOptions.hardState, settings);
  options.observer?.onLoaded?.(core.state, { options: coreOptions, headStartTicks: ticks });
  for (let tick = 0; tick < ticks; tick++) core.step({ kind: 'tick' });
  return core;
}
