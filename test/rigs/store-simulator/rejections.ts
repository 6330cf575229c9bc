/**
 * Checks that each UNAVAILABLE and RESOURCE_EXHAUSTED error has a cause. The model cannot predict these errors, so
 * without these rules a member could reject any request.
 */

import { callBytes, type MemoryPool } from '../../../src/store/rpc/memory-shares.ts';
import { requestTimeoutMs } from '../../../src/store/server/member/member.ts';
import type { Cluster } from './cluster.ts';
import type { CallError, Connection } from './connection.ts';
import { isSlowToApply } from './elections.ts';
import type { Exemption } from './exemptions.ts';
import { hasReached, type Machine, type MemberProcess } from './machine.ts';
import { usersMethods } from './operations.ts';
import type { SpaceRules } from './space-rules.ts';
import type { World } from './world.ts';

/** An RPC that has just failed. */
export interface FailedCall {
  readonly connection: Connection;
  readonly method: string;
  /** Whether the call is a range, or a transaction without a put or a deletion. */
  readonly isRead: boolean;
  readonly text: string;
  readonly requestBytes: number;
  readonly startMs: number;
  readonly timeoutMs: number;
  readonly error: CallError;
}

/**
 * Whether a memory pool explains a rejection. One connection may use half of a pool, and a request may be
 * charged twice. The memory of a partly built response is already released, so only its pool's flag shows the shortage.
 * The audit checks that the pools do not leak.
 */
function isShortOfMemory({ connection, requestBytes }: FailedCall): boolean {
  const { calls, requests, answers } = connection.pools;
  const isFull = ({ heldBytes, limitBytes }: MemoryPool, earlierBytes = 0): boolean =>
    2 * (Math.max(heldBytes, earlierBytes) + 2 * (requestBytes + callBytes)) > limitBytes;
  return isFull(calls) || isFull(requests, connection.heldAtRefusalBytes) || answers.wasExhausted;
}

/** The methods whose calls become commands in the leader's log. */
const loggedMethods: ReadonlySet<string> = new Set([
  ...['KV/Put', 'KV/DeleteRange', 'KV/Txn', 'KV/Compact', 'Lease/LeaseGrant', 'Lease/LeaseRevoke'],
  ...usersMethods.map((method) => `Auth/${method}`),
]);

/** A member is overloaded while it applies entries this long after their commit. */
const applyBacklogMs = 1000;

export class RejectionRules {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #space: SpaceRules;
  readonly #openWriteBytes: () => number;
  /** When each process was last seen to be overloaded. */
  readonly #backlogMs = new Map<MemberProcess | null | undefined, number>();

  /** @param openWriteBytes returns the total size of the open writes */
  constructor(world: World, cluster: Cluster, space: SpaceRules, openWriteBytes: () => number) {
    this.#openWriteBytes = openWriteBytes;
    this.#world = world;
    this.#cluster = cluster;
    this.#space = space;
    world.clock.every(100, () => {
      for (const { process } of cluster.machines) {
        if ((process?.member?.replica.machineLoad.delayMs ?? 0) >= applyBacklogMs)
          this.#backlogMs.set(process, world.clock.now());
      }
    });
  }

  /** @param knownCause a cause that is particular to the operation */
  checkUnavailable(call: FailedCall, knownCause: Exemption | null = null): void {
    const cause =
      this.#causeOfUnavailable(call) ??
      this.#causeOfShedding(call) ??
      knownCause ??
      this.#causeInLog(call);
    this.#require(cause, 'UNAVAILABLE is returned only for a cause', call);
  }

  checkOverloaded(call: FailedCall): void {
    const cause = isShortOfMemory(call) ? 'memoryLimit' : this.#causeOfShedding(call);
    const rule = 'a request is rejected only under overload';
    this.#require(cause ?? this.#causeAtLeader(call) ?? this.#causeInLog(call), rule, call);
  }

  /** With a tiny `logBytes`, a few writes reach the leader's limit on uncommitted entries. It refuses more at once. */
  #causeInLog({ isRead, startMs }: FailedCall): Exemption | null {
    const logBytes = this.#cluster.leader?.process?.thresholds.logBytes;
    const hasWaited = this.#world.clock.now() - startMs >= requestTimeoutMs / 2;
    if (isRead || hasWaited || logBytes === undefined) return null;
    return this.#openWriteBytes() >= 2 * logBytes ? 'memoryLimit' : null;
  }

  /** A leader refuses commands while a fault holds up the writes of its log, and forwarded ones for which it has no disk space. */
  #causeAtLeader({ connection, method, isRead, startMs }: FailedCall): Exemption | null {
    if (isRead || !loggedMethods.has(method)) return null;
    const { leader, activeFaults } = this.#cluster;
    if (leader === null) return null;
    const { lastIndex = 0, durableIndex = 0 } = leader.process?.member?.replica.status() ?? {};
    if (durableIndex < lastIndex && activeFaults.has(leader.name, startMs)) return 'faultOnPath';
    const isForwarded = leader.name !== connection.process.name;
    return isForwarded && this.#space.isLowOnSpace(leader) ? 'fullDiskOnPath' : null;
  }

  #causeOfUnavailable({ connection, method, isRead, startMs }: FailedCall): Exemption | null {
    if (!connection.isOpen) return 'closedConnection';
    const { machines, elections, activeFaults } = this.#cluster;
    const faulty = machines.filter(({ name }) => activeFaults.has(name, startMs));
    if (connection.process.isFaulty() || this.#disrupts(faulty, connection)) return 'faultOnPath';
    const machine = machines.find(({ name }) => name === connection.process.name) as Machine;
    if (elections.wasLeaderless(machine, startMs)) return 'noLeader';
    const answering = [connection.process, this.#cluster.leader?.process];
    if (!isRead && answering.some((it) => hasReached(it, 'a result is omitted', startMs)))
      return 'omittedResult';
    if (method.startsWith('Cluster/') && faulty.length > 0) return 'unsafeMembership';
    const slow = machines.filter((it) => isSlowToApply(it) || this.#awaitsSnapshot(it));
    if (this.#disrupts([...faulty, ...slow], connection)) return 'slowApply';
    const short = machines.filter((it) => this.#space.isLowOnSpace(it));
    return this.#disrupts([...faulty, ...short], connection) ? 'fullDiskOnPath' : null;
  }

  /** Whether a member went out of service during a snapshot transfer. A flood of writes can prolong that for seconds. */
  #awaitsSnapshot({ process }: Machine): boolean {
    const member = process?.member;
    if (member?.outage !== 'stalled') return false;
    const peers = this.#cluster.leader?.process?.member?.replica.status().peers ?? [];
    return peers.some(({ peer, mode }) => peer === member.node && mode === 'snapshot');
  }

  /** Whether a call needs one of these members: they include its member or the leader, or the rest is not a quorum. */
  #disrupts(machines: readonly Machine[], { process }: Connection): boolean {
    return (
      machines.some((it) => it.name === process.name || it === this.#cluster.leader) ||
      !this.#cluster.isMinority(machines)
    );
  }

  /** A member's queues keep a request for at least half of its timeout. */
  #causeOfShedding({ connection, isRead, startMs, timeoutMs }: FailedCall): Exemption | null {
    const waitedMs = this.#world.clock.now() - startMs;
    if (waitedMs < Math.min(timeoutMs, requestTimeoutMs) / 2 - 1) return null;
    if (timeoutMs < requestTimeoutMs) return 'shortDeadline';
    // The result of a write comes from the leader's state machine.
    const applying = [connection.process, isRead ? null : this.#cluster.leader?.process];
    const hadBacklog = applying.some((it) => (this.#backlogMs.get(it) ?? -1) >= startMs);
    return hadBacklog ? 'slowApply' : null;
  }

  #require(cause: Exemption | null, rule: string, call: FailedCall): void {
    if (cause !== null) return void this.#world.recordExemption(cause);
    const waitedMs = Math.round(this.#world.clock.now() - call.startMs);
    this.#world.fail(rule, `"${call.error.message}" after ${waitedMs} ms. Request: ${call.text}`);
  }
}
