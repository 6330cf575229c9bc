/**
 * The fault `stranger`: a second cluster with the same token and names, and with writes of its own. For a
 * while, addresses of each cluster lead to members of the other one. Both must stay unharmed.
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

  /** Resolves when the second cluster has a history. Empty members would have nothing to tell apart. */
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

  /** A foreign member answers at the address of one of ours, and foreign members call one of ours. */
  async cross({ pause, isOver }: Span): Promise<void> {
    const context = this.#context;
    const { members: own } = context;
    const { members, ledger } = await this.found();
    const callable = own.names.filter((name) => !context.undecided.has(name));
    if (isOver() || callable.length === 0) return;
    const [hidden, called] = [context.one(own.names), context.one(callable)];
    const text = `its ${hidden} has the address of ours, and its members call our ${called}`;
    const noteEnd = context.note('stranger', text, []);
    context.undecided.add(called);
    // An empty directory cannot tell whose member it was, so it exits when either cluster answers.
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

  /** Resolves when all its members have caught up and vote. */
  async untilHealthy(): Promise<void> {
    const members = this.#cluster?.members;
    if (members) await this.#context.untilHealthy(members.names, members);
  }

  /** Call it when all faults are over. */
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
