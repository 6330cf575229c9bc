/**
 * The `stranger` fault: a foreign cluster with the same token and member names, and its own writes. For a while, peer
 * addresses of each cluster are routed to members of the other. Neither cluster's data may be affected.
 */

import type { FaultContext, Span } from './fault-context.ts';
import { Ledger } from './ledger.ts';
import type { StoreMembers } from './members.ts';
import { sleep, until } from './sleep.ts';

export class Stranger {
  readonly #context: FaultContext;
  #cluster: { readonly members: StoreMembers; readonly ledger: Ledger } | null = null;

  constructor(context: FaultContext) {
    this.#context = context;
  }

  /** Bootstraps the foreign cluster and writes to it. Empty members would be indistinguishable from ours. */
  async found(): Promise<{ readonly members: StoreMembers; readonly ledger: Ledger }> {
    if (this.#cluster !== null) return this.#cluster;
    const context = this.#context;
    const members = await context.members.startSecondCluster();
    const ledger = new Ledger(members, 'stranger');
    this.#cluster = { members, ledger };
    await context.untilHealthy(members.names, members);
    await until(context.clock, () => ledger.write(context.one(members.names)), context.isStopped);
    return this.#cluster;
  }

  /** Routes one of our peer addresses to a foreign member, and one foreign peer address to one of our members. */
  async cross({ pause, isOver }: Span): Promise<void> {
    const context = this.#context;
    const { members: own } = context;
    const { members, ledger } = await this.found();
    const callable = own.names.filter((name) => !context.undecided.has(name));
    if (isOver() || callable.length === 0) return;
    const [hidden, called] = [context.one(own.names), context.one(callable)];
    const text = `the foreign ${hidden} takes the address of our ${hidden}, and foreign members dial our ${called}`;
    const noteEnd = context.note('stranger', text, []);
    context.undecided.add(called);
    // A member with an empty directory does not know its cluster, so it exits when either cluster responds.
    const endExcuses = own.names.map((name) => own.excuseRefusals(name, 'ifEmpty'));
    own.links.divert(hidden, members.links.portOf(hidden));
    members.links.divert(called, own.links.portOf(called));
    const time = { leftMs: 1, sleep: (ms: number) => sleep(context.clock, ms) };
    const writing = ledger.run(time);
    await pause();
    own.links.divert(hidden, null);
    members.links.divert(called, null);
    for (const end of endExcuses) end();
    noteEnd();
    time.leftMs = 0;
    await writing;
    context.undecided.delete(called);
  }

  /** Resolves when all foreign members are caught-up voters. */
  async untilHealthy(): Promise<void> {
    const members = this.#cluster?.members;
    if (members) await this.#context.untilHealthy(members.names, members);
  }

  /** Checks the foreign cluster's data and ID. Call this after all faults have ended. */
  async judge(): Promise<string[]> {
    if (this.#cluster === null) return [];
    const { members, ledger } = this.#cluster;
    const harm = [...(await ledger.judge()), ...members.faults];
    const shared = [...ledger.clusterIds.keys()].filter((id) =>
      this.#context.ledger.clusterIds.has(id),
    );
    return [
      ...harm.map((fault) => `in the second cluster, ${fault}`),
      ...shared.map((id) => `both clusters have the cluster_id ${id}`),
    ];
  }
}
