/**
 * The `stranger` fault: a foreign cluster with the same token and member names, and its own writes. For a while, peer
 * addresses of each cluster are routed to members of the other. Neither cluster's data may be affected.
 */

import { ExpectedWrites } from './expected-writes.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import type { StoreMembers } from './members.ts';
import { sleep, until } from './sleep.ts';

export class ForeignCluster {
  readonly #context: FaultContext;
  #cluster: { readonly members: StoreMembers; readonly expectedWrites: ExpectedWrites } | null =
    null;

  constructor(context: FaultContext) {
    this.#context = context;
  }

  /**
   * Starts the foreign cluster and writes a key to it. Without any data, its members would be indistinguishable from
   * those under test.
   */
  async bootstrap(): Promise<{
    readonly members: StoreMembers;
    readonly expectedWrites: ExpectedWrites;
  }> {
    if (this.#cluster !== null) return this.#cluster;
    const context = this.#context;
    const members = await context.members.startSecondCluster();
    const expectedWrites = new ExpectedWrites(members, 'stranger');
    this.#cluster = { members, expectedWrites };
    await context.untilHealthy(members.names, members);
    await until(
      context.clock,
      () => expectedWrites.write(context.rng.pick(members.names)),
      context.isStopped,
    );
    return this.#cluster;
  }

  /** Routes one peer address of the cluster under test to a member of the foreign cluster, and vice versa. */
  async crossConnect({ pause, isOver }: FaultTiming): Promise<void> {
    const context = this.#context;
    const { members: ownMembers } = context;
    const { members, expectedWrites } = await this.bootstrap();
    const dialable = ownMembers.names.filter((name) => !context.ambiguousMembers.has(name));
    if (isOver() || dialable.length === 0) return;
    const [hidden, dialed] = [context.rng.pick(ownMembers.names), context.rng.pick(dialable)];
    const text = `the foreign ${hidden} takes the address of our ${hidden}, and foreign members dial our ${dialed}`;
    const recordEnd = context.recordFault('stranger', text, []);
    context.ambiguousMembers.add(dialed);
    // A member with an empty data directory does not know which cluster it belongs to, so a rejection from either
    // cluster makes it exit.
    const revokeAllowances = ownMembers.names.map((name) =>
      ownMembers.allowRejection(name, 'ifEmpty'),
    );
    ownMembers.links.redirect(hidden, members.links.portOf(hidden));
    members.links.redirect(dialed, ownMembers.links.portOf(dialed));
    const time = { leftMs: 1, sleep: (ms: number) => sleep(context.clock, ms) };
    const writing = expectedWrites.run(time);
    await pause();
    ownMembers.links.redirect(hidden, null);
    members.links.redirect(dialed, null);
    for (const end of revokeAllowances) end();
    recordEnd();
    time.leftMs = 0;
    await writing;
    context.ambiguousMembers.delete(dialed);
  }

  /** Resolves when all foreign members are caught-up voters. */
  async untilHealthy(): Promise<void> {
    const members = this.#cluster?.members;
    if (members) await this.#context.untilHealthy(members.names, members);
  }

  /** Checks the foreign cluster's data and ID. Call this after all faults have ended. */
  async check(): Promise<string[]> {
    if (this.#cluster === null) return [];
    const { members, expectedWrites } = this.#cluster;
    const violations = [...(await expectedWrites.check()), ...members.violations];
    const shared = [...expectedWrites.clusterIds.keys()].filter((id) =>
      this.#context.expectedWrites.clusterIds.has(id),
    );
    return [
      ...violations.map((violation) => `in the second cluster, ${violation}`),
      ...shared.map((id) => `both clusters have the cluster_id ${id}`),
    ];
  }
}
