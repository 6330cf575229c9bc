/**
 * Starts a member on a host, which is the real machine or a simulated one.
 *
 * Each phase returns what later phases need, and tells the `Lifetime` how to close what it has opened.
 */

import { closeLater } from '../log/line-file.ts';
import type { Problems } from '../log/problems.ts';
import { Lifetime } from './lifetime.ts';
import {
  buildServices,
  createMonitors,
  createNetwork,
  createStorage,
  openFrontend,
  startRaft,
  startServices,
  watchFiles,
} from './phases.ts';
import { smallFilesOf } from './scrubbing.ts';
import type { LateBoundServices, ServiceLayer, Setup } from './setup.ts';

/** One run of a member, from its start until it stops or restarts in-process. */
export interface Incarnation
  extends Readonly<Pick<Lifetime, 'ended' | 'failure' | 'wrongCluster' | 'next'>> {
  readonly problems: Problems;
  /** Whether this member leads, and a majority confirms that within `timeoutMs`. */
  leads(timeoutMs: number): Promise<boolean>;
  /** Transfers leadership, finishes open calls, and shuts down. `waitMs` caps the wait for each step. */
  stop(waitMs?: number): Promise<void>;
}

/**
 * Starts a member. On failure, closes everything that it has opened.
 *
 * @throws Error when a listen address or the data directory cannot be used
 */
export async function startMember(setup: Setup): Promise<Incarnation> {
  const lifetime = new Lifetime(setup);
  try {
    return await runPhases(setup, lifetime);
  } catch (error) {
    lifetime.stopReplica();
    await lifetime.end();
    // If the shutdown began during a startup phase, stop the components that the phase opened afterwards.
    await lifetime.endServing();
    throw error;
  }
}

async function runPhases(baseSetup: Setup, lifetime: Lifetime): Promise<Incarnation> {
  const { auditFile } = baseSetup;
  if (auditFile !== null) lifetime.onShutdown('auditLog', () => closeLater(auditFile));
  const files = smallFilesOf(baseSetup);
  const setup = { ...baseSetup, host: { ...baseSetup.host, files } };
  let serving: ServiceLayer | null = null;
  const lateBound: LateBoundServices = () => serving;
  const monitors = createMonitors(setup);
  const storage = await createStorage(setup, lifetime, lateBound, monitors);
  const network = createNetwork(setup, lifetime, lateBound, storage);
  const raft = await startRaft(setup, lifetime, lateBound, { monitors, storage, network });
  serving = buildServices(setup, lifetime, lateBound, { monitors, storage, network, raft });
  startServices(setup, lifetime, { monitors, storage, network, serving });
  watchFiles(files, { storage, network, serving });
  await openFrontend(setup, lifetime, { monitors, storage, network, serving });
  // The member may have failed or ended during a phase, before all its parts were open.
  if (lifetime.hasFailed) lifetime.stopReplica();
  if (lifetime.isEnding) await lifetime.endServing();
  const { member } = serving;
  return {
    ended: lifetime.ended,
    problems: lifetime.problems,
    get failure() {
      return lifetime.failure;
    },
    get wrongCluster() {
      return lifetime.wrongCluster;
    },
    get next() {
      return lifetime.next;
    },
    leads: (timeoutMs) =>
      new Promise((resolve) => {
        const isLeader = (): void => resolve(member.replica.leader === member.node);
        member.query(isLeader, { timeoutMs, fail: () => resolve(false) });
      }),
    stop: serving.stop,
  };
}
