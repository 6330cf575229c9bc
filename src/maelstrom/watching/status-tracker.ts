/** The state of a node for `/status`. */

import { version } from '../../common/version.ts';
import type { LiveMember, LiveRoleChange, LiveStatus } from '../../observe/pages/live-status.ts';
import { defaultTickMs } from '../../replica/index.ts';
import { joinHooks } from '../join-hooks.ts';
import { termRunsOf } from '../metrics/sampler.ts';
import type { ServingReplica, WorkloadObserver } from '../observer.ts';

/** The number of role changes to remember: enough for some hours of a healthy node. */
const maxRoleChanges = 256;

type Status = Omit<LiveStatus, 'checks'>;

export class StatusTracker {
  #replica: ServingReplica | null = null;
  #readTerms: () => Status['terms'] = () => [];
  readonly #roleChanges: LiveRoleChange[] = [];
  #droppedRoleChanges = 0;

  /** Extends `observer` to record the replica and its role changes for `/status`. */
  wrapObserver<Machine>(observer: WorkloadObserver<Machine>): WorkloadObserver<Machine> {
    return joinHooks(observer, {
      onLoaded: (core) => {
        this.#readTerms = () => termRunsOf(core.log);
        const { role, currentTerm: term } = core;
        this.#recordRoleChange({ role: role.kind, term, leader: null, reason: 'started' });
      },
      onRoleChange: (change) => this.#recordRoleChange(change),
      onStart: (replica) => {
        this.#replica = replica;
      },
    });
  }

  /**
   * @param portOf returns the port of a node's page, or null
   * @throws Error before the replica has started
   */
  status(nodeIds: readonly string[], portOf: (node: string) => number | null): Status {
    const replica = this.#replica;
    if (replica === null) throw new Error('the replica has not started yet');
    const raft = replica.status();
    return {
      node: raft.id,
      version,
      process: process.pid,
      nowMs: nowMs(),
      startedMs: Math.round(performance.timeOrigin),
      uptimeSeconds: Math.round(performance.now()) / 1000,
      role: raft.role,
      term: raft.currentTerm,
      votedFor: raft.votedFor,
      leader: raft.leader,
      transferTarget: raft.transferTarget,
      haltReason: raft.haltReason,
      explanation: replica.explain().split('\n'),
      members: membersOf(raft.membership, nodeIds, portOf),
      marks: {
        firstIndex: raft.firstIndex,
        lastIndex: raft.lastIndex,
        lastTerm: raft.lastTerm,
        durableIndex: raft.durableIndex,
        commitIndex: raft.commitIndex,
        appliedIndex: raft.appliedIndex,
        snapshotIndex: raft.snapshotIndex,
        leaderCommit: raft.leaderCommit,
      },
      terms: this.#readTerms(),
      peers: raft.peers.map(({ peer, ticksSinceContact, ...progress }) => ({
        node: peer,
        ...progress,
        silentMs: ticksSinceContact * defaultTickMs,
      })),
      pendingProposals: raft.pendingProposals,
      pendingReads: raft.pendingReads,
      electionTimeoutMs: raft.electionTicks * defaultTickMs,
      roleChanges: this.#roleChanges,
      roleChangesForgotten: this.#droppedRoleChanges,
    };
  }

  #recordRoleChange({ role, term, leader, reason }: Omit<LiveRoleChange, 'atMs'>): void {
    this.#roleChanges.push({ atMs: nowMs(), role, term, leader, reason });
    if (this.#roleChanges.length <= maxRoleChanges) return;
    this.#roleChanges.shift();
    this.#droppedRoleChanges++;
  }
}

/** The time in milliseconds since 1970, unaffected by later changes of the system's clock. */
export function nowMs(): number {
  return Math.round(performance.timeOrigin + performance.now());
}

/** Lists every node in the current Raft membership or in the initial node list, with its voting status and port. */
function membersOf(
  { voters, outgoing, learners }: Record<'voters' | 'outgoing' | 'learners', readonly string[]>,
  nodeIds: readonly string[],
  portOf: (node: string) => number | null,
): LiveMember[] {
  const partOf = (node: string): LiveMember['part'] => {
    if (voters.includes(node)) return 'voter';
    if (outgoing.includes(node)) return 'outgoing';
    return learners.includes(node) ? 'learner' : 'none';
  };
  return [...new Set([...nodeIds, ...voters, ...outgoing, ...learners])].map((node) => ({
    node,
    part: partOf(node),
    port: portOf(node),
  }));
}
