/**
 * One run of `raftwright simulate --identity`: a cluster bootstraps next to another cluster with the same node names,
 * and serves writes while faults are injected. In every run, two histories must never mix. Unless the run is reckless
 * (see fault-injector.ts), no acknowledged write may be lost, no intact member may be treated as having lost data, and
 * every machine must end up as a voter.
 */

import {
  asNodeId,
  createRandom,
  nextFraction,
  nextInteger,
  type Random,
} from '../../../raft/index.ts';
import { Hosts } from '../../ground/network/hosts.ts';
import { VirtualClock } from '../../ground/time/virtual-clock.ts';
import { type Accident, Accidents, accidents, savedCluster } from './accidents.ts';
import { createSite, type Machine, type World } from './site.ts';

export interface IdentityResult {
  readonly seed: number;
  readonly isReckless: boolean;
  /** The first rule that was broken, or null. */
  readonly violation: { readonly rule: string; readonly detail: string } | null;
  /** The events of the run, one per line. */
  readonly story: readonly string[];
  readonly acknowledged: number;
}

/** How long faults are injected, and how long the cluster then has to recover, in milliseconds. */
const faultyMs = 20_000;
const recoveryMs = 60_000;

/** The possible intervals at which data directories are copied, in milliseconds. */
const copyMs = [3000, 7000];

/** The interval between requests, and their timeout, in milliseconds. */
const requestMs = 100;
const timeoutMs = 1000;

export function simulateIdentity(seed: number): Promise<IdentityResult> {
  return new Run(seed).run();
}

class Run {
  readonly #seed: number;
  readonly #clock = new VirtualClock();
  readonly #random: Random;
  readonly #isReckless: boolean;
  readonly #site: readonly Machine[];
  readonly #strangers: readonly Machine[];
  readonly #accidents: Accidents;
  readonly #story: string[] = [];
  /** For each write that was applied, how many came before it, and the last of them. */
  readonly #places = new Map<string, string>();
  /** The acknowledged writes of each site. */
  readonly #acknowledged = new Map<ReadonlyMap<string, string>, string[]>();
  /** The machines that have answered a read since this was last cleared. */
  readonly #serving = new Set<Machine>();
  #violation: IdentityResult['violation'] = null;
  #writes = 0;

  constructor(seed: number) {
    const random = createRandom(seed);
    const clock = this.#clock;
    this.#seed = seed;
    this.#random = random;
    this.#isReckless = nextFraction(random) < 0.3;
    const world: World = {
      clock,
      random,
      hosts: new Hosts(clock, random, this.#one([1, 5, 20])),
      diskMs: this.#one([0, 2, 20]),
      snapshotEntries: this.#one([10, 1000]),
      tell: (line) => this.#tell(line),
      onApply: (machine, write, earlier) => this.#checkPlace(machine, write, earlier),
      onStanding: (machine, standing) => {
        const reason = standing.kind === 'lost' ? `: ${standing.reason}` : '';
        this.#tell(`  ${machine.address} is ${standing.kind}${reason}`);
        const isIntact =
          !machine.hasForgotten && !this.#isReckless && machine.process?.guard.cluster;
        if (reason !== '' && isIntact)
          this.#break('an intact member is not treated as having lost data', reason.slice(2));
      },
      onHalted: ({ address }, reason) => {
        // The core may find out by itself that a leader lacks committed entries.
        if (this.#isReckless) this.#tell(`  ${address} halts: ${reason.split('\n')[0]}`);
        else this.#break('no node stops by itself', `${address}: ${reason}`);
      },
    };
    const count = this.#one([3, 3, 5]);
    this.#site = createSite(world, 'a', count);
    this.#strangers = createSite(world, 'b', count);
    this.#accidents = new Accidents(world, this.#site, this.#strangers, this.#isReckless);
  }

  async run(): Promise<IdentityResult> {
    const clock = this.#clock;
    const kinds = accidents.filter(() => nextFraction(this.#random) < 0.7);
    const hasStrangers = kinds.includes('stranger');
    clock.every(requestMs, () => this.#ask());
    if (hasStrangers) {
      for (const machine of this.#strangers) machine.start();
      await this.#untilServing(this.#strangers, recoveryMs);
    }
    const spreadMs = this.#one([10, 1000, 5000]);
    for (const machine of this.#site) {
      clock.after(nextInteger(this.#random, 0, spreadMs), () => machine.start());
    }
    await this.#disturb(kinds);
    this.#tell('the faults end');
    this.#accidents.end();
    if (this.#isReckless) await this.#pass(10_000);
    else await this.#recover(hasStrangers ? [...this.#site, ...this.#strangers] : this.#site);
    return {
      seed: this.#seed,
      isReckless: this.#isReckless,
      violation: this.#violation,
      story: this.#story,
      acknowledged: this.#acknowledgedAt(this.#site[0] as Machine).length,
    };
  }

  async #disturb(kinds: readonly Accident[]): Promise<void> {
    const endMs = this.#clock.now() + faultyMs;
    const everyMs = this.#one([500, 1500, 4000]);
    const stopCopying = this.#clock.every(this.#one(copyMs), () => this.#accidents.takeCopies());
    // Bootstrap is brief, so some runs inject faults more often at the start.
    let early = this.#one([0, 4]);
    while (kinds.length > 0 && this.#clock.now() < endMs && this.#violation === null) {
      await this.#pass(nextInteger(this.#random, 0, early-- > 0 ? 100 : everyMs));
      this.#accidents.strike(this.#one(kinds));
    }
    stopCopying();
  }

  async #recover(machines: readonly Machine[]): Promise<void> {
    if (await this.#untilServing(machines, recoveryMs)) return;
    this.#helpAfterFounding();
    if (await this.#untilServing(machines, recoveryMs)) return;
    const silent = machines.filter((it) => !this.#serving.has(it)).map(({ address }) => address);
    this.#break(
      'every node recovers after the faults end',
      `not serving as voters: ${silent.join(', ')}`,
    );
  }

  /**
   * Acts as an operator. Wiping an initial member during bootstrap may leave the others in a cluster that has no quorum
   * and has accepted no write.
   */
  #helpAfterFounding(): void {
    if (!this.#story.some((line) => line.endsWith('an empty disk'))) return;
    const [serving] = this.#site.filter((machine) => this.#serving.has(machine));
    if (serving === undefined && this.#acknowledgedAt(this.#site[0] as Machine).length > 0) return;
    const id = serving && savedCluster(serving)?.id;
    const stuck = this.#site.filter(
      (it) => id === undefined || (savedCluster(it)?.id ?? id) !== id,
    );
    for (const machine of stuck) machine.stop();
    for (const machine of stuck) {
      this.#tell(`an operator wipes ${machine.address}`);
      Object.assign(machine, { disk: machine.newDisk(), hasForgotten: true, mayRejoin: true });
      machine.start();
    }
  }

  /** Returns whether all these machines have served as voters within the time, or a rule is broken. */
  async #untilServing(machines: readonly Machine[], ms: number): Promise<boolean> {
    const endMs = this.#clock.now() + ms;
    const isOver = (): boolean =>
      this.#violation !== null || machines.every((machine) => this.#serving.has(machine));
    this.#serving.clear();
    while (!isOver() && this.#clock.now() < endMs) await this.#pass(500);
    return isOver();
  }

  async #pass(ms: number): Promise<void> {
    if (this.#violation === null) await this.#clock.advance(ms);
  }

  /** Sends a write and a read, each to a random machine. */
  #ask(): void {
    const all = [...this.#site, ...this.#strangers, ...this.#accidents.clones];
    const running = all.filter(({ process }) => process?.replica);
    if (running.length === 0) return;
    const [writer, reader] = [this.#one(running), this.#one(running)];
    const command = `${writer.address}#${++this.#writes}`;
    void writer.process?.replica
      ?.submit({ kind: 'command', command }, timeoutMs)
      .then(({ kind }) => {
        if (kind === 'done') this.#acknowledgedAt(writer).push(command);
      });
    const before = [...this.#acknowledgedAt(reader)];
    const replica = reader.process?.replica;
    void replica?.submit({ kind: 'query', query: null }, timeoutMs).then((outcome) => {
      if (outcome.kind !== 'done') return;
      const { voters } = replica.status().committedMembership;
      if (voters.includes(asNodeId(reader.node))) this.#serving.add(reader);
      const seen = new Set(outcome.result.split(' '));
      const lost = before.find((write) => !seen.has(write));
      if (lost === undefined || this.#isReckless) return;
      this.#break('no acknowledged write is lost', `a read at ${reader.address} lacks ${lost}`);
    });
  }

  #acknowledgedAt({ addresses }: Machine): string[] {
    const writes = this.#acknowledged.get(addresses) ?? [];
    this.#acknowledged.set(addresses, writes);
    return writes;
  }

  /** If each write has one predecessor everywhere, no machine has parts of two histories. */
  #checkPlace({ address }: Machine, write: string, earlier: readonly string[]): void {
    const place = `${earlier.length} writes that end with ${earlier.at(-1) ?? 'none'}`;
    const known = this.#places.get(write) ?? place;
    this.#places.set(write, known);
    if (known === place) return;
    const detail = `${address} applies ${write} after ${place}, and another node after ${known}`;
    this.#break('two histories never mix', detail);
  }

  #one<Item>(items: readonly Item[]): Item {
    return items[nextInteger(this.#random, 0, items.length)] as Item;
  }

  #tell(line: string): void {
    if (this.#violation === null)
      this.#story.push(`${this.#clock.now().toFixed(0).padStart(6)} ms  ${line}`);
  }

  #break(rule: string, detail: string): void {
    this.#violation ??= { rule, detail };
  }
}
