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
  openFront,
  startRaft,
  startServices,
  watchFiles,
} from './phases.ts';
import { smallFilesOf } from './scrubbing.ts';
import type { Serving, Setup, Upstairs } from './setup.ts';

/** A member that has started. */
export interface Running
  extends Readonly<Pick<Lifetime, 'ended' | 'failure' | 'wrongCluster' | 'next'>> {
  readonly problems: Problems;
  /** Whether this member leads, and a majority confirms that within `timeoutMs`. */
  leads(timeoutMs: number): Promise<boolean>;
  /** Transfers leadership, finishes open calls, and shuts down. `waitMs` caps the wait for each step. */
  stop(waitMs?: number): Promise<void>;
}

/** @throws Error when an address or the data cannot be used. All that was opened is then closed */
export async function startMember(setup: Setup): Promise<Running> {
  const life = new Lifetime(setup);
  try {
    return await runPhases(setup, life);
  } catch (error) {
    life.stopReplica();
    await life.end();
    // If the shutdown began during a phase, that phase may have opened more parts since.
    await life.endServing();
    throw error;
  }
}

async function runPhases(given: Setup, life: Lifetime): Promise<Running> {
  const { auditFile } = given;
  if (auditFile !== null) life.atEnd('auditLog', () => closeLater(auditFile));
  const files = smallFilesOf(given);
  const setup = { ...given, host: { ...given.host, files } };
  let serving: Serving | null = null;
  const upstairs: Upstairs = () => serving;
  const monitors = createMonitors(setup);
  const storage = await createStorage(setup, life, upstairs, monitors);
  const network = createNetwork(setup, life, upstairs, storage);
  const raft = await startRaft(setup, life, upstairs, { monitors, storage, network });
  serving = buildServices(setup, life, upstairs, { monitors, storage, network, raft });
  startServices(setup, life, { monitors, storage, network, serving });
  watchFiles(files, { storage, network, serving });
  await openFront(setup, life, { monitors, storage, network, serving });
  // The member may have failed or ended during a phase, before all its parts were open.
  if (life.hasFailed) life.stopReplica();
  if (life.isEnding) await life.endServing();
  const { member } = serving;
  return {
    ended: life.ended,
    problems: life.problems,
    get failure() {
      return life.failure;
    },
    get wrongCluster() {
      return life.wrongCluster;
    },
    get next() {
      return life.next;
    },
    leads: (timeoutMs) =>
      new Promise((resolve) => {
        const isLeader = (): void => resolve(member.replica.leader === member.node);
        member.query(isLeader, { timeoutMs, fail: () => resolve(false) });
      }),
    stop: serving.stop,
  };
}
