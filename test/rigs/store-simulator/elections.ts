/**
 * Detects unnecessary elections. A new term is justified only if a fault affects the current leader, or at least half
 * of the voters. A slow link does not count as a fault, and neither does packet loss once the members have measured it.
 */

import type { RoleChange } from '../../../src/raft/index.ts';
import type { ActiveFaults } from './active-faults.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

export class ElectionChecker {
  /** The leader of the newest term; null while it has none. */
  leader: Machine | null = null;
  term = 0;
  /** How many terms have had a leader. */
  electionsWon = 0;
  /** Whether a member is so low on disk space that it may transfer leadership. */
  isFull: (machine: Machine) => boolean = () => false;
  readonly #world: World;
  readonly #activeFaults: ActiveFaults;
  #formerLeader: Machine | null = null;
  /** When each member last learned of the leader of a term. */
  readonly #informedMs = new Map<string, number>();
  /** The members that have heard from the leader of the newest term. */
  readonly #informed = new Set<Machine>();
  /** Until when each follower may time out, because TCP is retransmitting a packet from the leader. */
  readonly #delayedUntilMs = new Map<Machine, number>();

  constructor(world: World, activeFaults: ActiveFaults) {
    this.#world = world;
    this.#activeFaults = activeFaults;
  }

  /** Records a member's role change, and checks that any new term is justified. `machines` are all cluster members. */
  recordRoleChange(
    machine: Machine,
    { role, term, leader }: RoleChange,
    machines: readonly Machine[],
  ): void {
    if (term > this.term) {
      if (this.leader !== null) this.#check(this.leader, machine, term, machines);
      this.term = term;
      this.#formerLeader = this.leader ?? this.#formerLeader;
      this.leader = null;
      this.#informed.clear();
    }
    if (term === this.term && leader !== null && !this.#informed.has(machine)) {
      this.#informed.add(machine);
      this.#informedMs.set(machine.name, this.#world.clock.now());
    }
    if (role !== 'leader' || term !== this.term) return;
    this.leader = machine;
    this.electionsWon++;
  }

  /** Whether a member did not know the leader of the newest term at some time since `sinceMs`. */
  wasLeaderless(machine: Machine, sinceMs: number): boolean {
    return !this.#informed.has(machine) || (this.#informedMs.get(machine.name) ?? 0) >= sinceMs;
  }

  /** Records a lost packet, if its retransmission may outlast the election timeout of a follower. */
  recordLostPacket(from: Machine | undefined, to: Machine | undefined, delayMs: number): void {
    if (from !== this.leader || !to?.process?.member) return;
    // The follower's timer has already run for a keep-alive interval, which is up to a third of the timeout.
    if (delayMs < (2 / 3) * to.process.member.replica.responseTimeoutMs()) return;
    // The pre-vote takes at most as long as the retransmission.
    this.#delayedUntilMs.set(to, this.#world.clock.now() + 2 * delayMs);
  }

  #check(leader: Machine, first: Machine, term: number, machines: readonly Machine[]): void {
    const { voters = [], outgoing = [] } =
      leader.process?.frontend?.member.replica.status().membership ?? {};
    const minVoters = Math.min(voters.length, outgoing.length || voters.length);
    const faulty = machines.filter(({ name, isVoter }) => isVoter && this.#activeFaults.has(name));
    if (this.#activeFaults.has(leader.name) || 2 * faulty.length >= minVoters) return;
    const delayed = machines.filter((machine) => machine.isVoter && this.#isDelayed(machine));
    if (2 * new Set([...faulty, ...delayed]).size >= minVoters)
      return void this.#world.recordExemption('unmeasuredLoss');
    if (this.isFull(leader)) return void this.#world.recordExemption('fullLeader');
    if (isSlowToApply(leader)) return void this.#world.recordExemption('slowLeader');
    const isFailover =
      this.#formerLeader !== null && this.#activeFaults.has(this.#formerLeader.name);
    if (isFailover && !this.#informed.has(first))
      return void this.#world.recordExemption('unknownNewLeader');
    const detail = `${first.name} begins term ${term}, although ${leader.name} and a quorum have no fault`;
    this.#world.fail('no unnecessary election is held', detail);
  }

  #isDelayed(machine: Machine): boolean {
    return this.#world.clock.now() < (this.#delayedUntilMs.get(machine) ?? 0);
  }
}

/**
 * Whether a member went out of service while it was applying an entry. With a tiny cache and the slow event loop of a
 * busy member, deleting a few hundred keys can take seconds.
 */
export function isSlowToApply({ isBusy, process }: Machine): boolean {
  if (!isBusy || process?.member?.outage !== 'stalled') return false;
  const { appliedIndex, commitIndex } = process.member.replica.status();
  return appliedIndex < commitIndex;
}
