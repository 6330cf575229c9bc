/**
 * One run of `raftwright simulate --identity`: a cluster bootstraps next to another cluster with the same node names,
 * and serves writes while faults are injected. No node may ever combine writes from two diverged logs. Unless the run
 * is unrestricted (see fault-injector.ts), no acknowledged write may be lost, no intact member may
 * be treated as having lost data, and every host must end up as a voter.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId } from '../../../src/raft/index.ts';
import { Hosts } from '../network/hosts.ts';
import { FaultInjector, type FaultKind, faultKinds, savedCluster } from './fault-injector.ts';
import { createSite, type Machine, type World } from './site.ts';

export interface IdentityResult {
  readonly seed: number;
  readonly isUnrestricted: boolean;
  /** The first rule that was broken, or null. */
  readonly violation: { readonly rule: string; readonly detail: string } | null;
  /** The events of the run, one per line. */
  readonly trace: readonly string[];
  readonly acknowledged: number;
}

/** How long faults are injected, and how long the cluster then has to recover, in milliseconds. */
const faultPhaseMs = 20_000;
const recoveryMs = 60_000;

/** The possible intervals at which data directories are copied, in milliseconds. */
const copyIntervalsMs = [3000, 7000];

/** The interval between requests, and their timeout, in milliseconds. */
const requestIntervalMs = 100;
const timeoutMs = 1000;

export function simulateIdentity(seed: number): Promise<IdentityResult> {
  return new Run(seed).run();
}

class Run {
  readonly #seed: number;
  readonly #clock = new VirtualClock();
  readonly #rng: Rng;
  readonly #isUnrestricted: boolean;
  readonly #site: readonly Machine[];
  readonly #otherCluster: readonly Machine[];
  readonly #faults: FaultInjector;
  readonly #trace: string[] = [];
  /** The position of each applied write, given by the number of earlier writes and by the write just before it. */
  readonly #positions = new Map<string, string>();
  /** The acknowledged writes of each cluster, keyed by the cluster's address map. */
  readonly #acknowledged = new Map<ReadonlyMap<string, string>, string[]>();
  /** The hosts that have served a read as voters since the latest call of `#untilServing`. */
  readonly #serving = new Set<Machine>();
  #violation: IdentityResult['violation'] = null;
  #writes = 0;

  constructor(seed: number) {
    const rng = new Rng(seed);
    const clock = this.#clock;
    this.#seed = seed;
    this.#rng = rng;
    this.#isUnrestricted = rng.chance(0.3);
    const world: World = {
      clock,
      rng,
      hosts: new Hosts(clock, rng, this.#rng.pick([1, 5, 20])),
      diskMs: this.#rng.pick([0, 2, 20]),
      snapshotEntries: this.#rng.pick([10, 1000]),
      log: (line) => this.#log(line),
      onApply: (machine, write, earlier) => this.#checkPosition(machine, write, earlier),
      onAdmissionStatus: (machine, admissionStatus) => {
        const reason = admissionStatus.kind === 'lost' ? `: ${admissionStatus.reason}` : '';
        this.#log(`  ${machine.address} is ${admissionStatus.kind}${reason}`);
        const isIntact =
          !machine.hasLostData && !this.#isUnrestricted && machine.process?.guard.cluster;
        if (reason !== '' && isIntact && !this.#isDisplaced(machine))
          this.#fail('an intact member is not treated as having lost data', reason.slice(2));
      },
      onHalted: ({ address }, reason) => {
        // An unrestricted run may lose committed entries. A node is then expected to halt if
        // it detects that the leader lacks them.
        if (this.#isUnrestricted) this.#log(`  ${address} halts: ${reason.split('\n')[0]}`);
        else this.#fail('no node stops by itself', `${address}: ${reason}`);
      },
    };
    const count = this.#rng.pick([3, 3, 5]);
    this.#site = createSite(world, 'a', count);
    this.#otherCluster = createSite(world, 'b', count);
    this.#faults = new FaultInjector(world, this.#site, this.#otherCluster, this.#isUnrestricted);
  }

  async run(): Promise<IdentityResult> {
    const clock = this.#clock;
    const kinds = faultKinds.filter(() => this.#rng.chance(0.7));
    const hasOtherCluster = kinds.includes('stranger');
    clock.every(requestIntervalMs, () => this.#sendRequests());
    if (hasOtherCluster) {
      for (const machine of this.#otherCluster) machine.start();
      await this.#untilServing(this.#otherCluster, recoveryMs);
    }
    const spreadMs = this.#rng.pick([10, 1000, 5000]);
    for (const machine of this.#site) {
      clock.after(this.#rng.below(spreadMs), () => machine.start());
    }
    await this.#injectFaults(kinds);
    this.#log('the faults end');
    this.#faults.end();
    if (this.#isUnrestricted) await this.#advance(10_000);
    else await this.#recover(hasOtherCluster ? [...this.#site, ...this.#otherCluster] : this.#site);
    return {
      seed: this.#seed,
      isUnrestricted: this.#isUnrestricted,
      violation: this.#violation,
      trace: this.#trace,
      acknowledged: this.#acknowledgedAt(this.#site[0] as Machine).length,
    };
  }

  async #injectFaults(kinds: readonly FaultKind[]): Promise<void> {
    const endMs = this.#clock.now() + faultPhaseMs;
    const everyMs = this.#rng.pick([500, 1500, 4000]);
    const stopCopying = this.#clock.every(this.#rng.pick(copyIntervalsMs), () =>
      this.#faults.takeCopies(),
    );
    // Bootstrap is brief, so some runs inject faults more often at the start.
    let early = this.#rng.pick([0, 4]);
    while (kinds.length > 0 && this.#clock.now() < endMs && this.#violation === null) {
      await this.#advance(this.#rng.below(early-- > 0 ? 100 : everyMs));
      this.#faults.inject(this.#rng.pick(kinds));
    }
    stopCopying();
  }

  async #recover(machines: readonly Machine[]): Promise<void> {
    if (await this.#untilServing(machines, recoveryMs)) return;
    this.#repairFailedBootstrap();
    this.#restoreOtherCluster();
    if (await this.#untilServing(machines, recoveryMs)) return;
    const notServing = machines
      .filter((it) => !this.#serving.has(it))
      .map(({ address }) => address);
    this.#fail(
      'every node recovers after the faults end',
      `not serving as voters: ${notServing.join(', ')}`,
    );
  }

  /**
   * Wipes and restarts the nodes that are stuck after a failed bootstrap, as an operator would. If an initial member
   * loses its disk during bootstrap, the others may be left in a cluster that has no quorum and has accepted no write.
   */
  #repairFailedBootstrap(): void {
    if (!this.#trace.some((line) => line.endsWith('an empty disk'))) return;
    const [serving] = this.#site.filter((machine) => this.#serving.has(machine));
    if (serving === undefined && this.#acknowledgedAt(this.#site[0] as Machine).length > 0) return;
    const id = serving && savedCluster(serving)?.id;
    const stuck = this.#site.filter(
      (it) => id === undefined || (savedCluster(it)?.id ?? id) !== id,
    );
    this.#wipe(stuck);
  }

  #wipe(machines: readonly Machine[]): void {
    for (const machine of machines) machine.stop();
    for (const machine of machines) {
      this.#log(`an operator wipes ${machine.address}`);
      machine.disk = machine.newDisk();
      machine.hasLostData = true;
      machine.mayRejoin = true;
      machine.start();
    }
  }

  /** The names of the nodes that were allowed to rejoin at any time in the run. */
  #rejoinedNames(): string[] {
    const hasRejoined = ({ address }: Machine): boolean =>
      this.#trace.some((line) => line.endsWith(`${address} starts, and may rejoin`));
    return this.#site.filter(hasRejoined).map(({ node }) => node);
  }

  /** Whether a member of the other cluster has lost its name to a rejoining node. */
  #isDisplaced(machine: Machine): boolean {
    const status = machine.process?.guard.admissionStatus;
    if (status?.kind !== 'lost' || !status.reason.startsWith('another directory')) return false;
    return this.#otherCluster.includes(machine) && this.#rejoinedNames().includes(machine.node);
  }

  /**
   * Restores the members of the other cluster, as an operator would. A rejoining node that reaches only the other
   * cluster cannot tell it from its own. It asks it to remove the member with the same name, and may take its place.
   */
  #restoreOtherCluster(): void {
    this.#wipe(this.#otherCluster.filter((it) => this.#isDisplaced(it)));
    const leader = this.#otherCluster.find(({ process }) => process?.core?.role.kind === 'leader');
    const replica = leader?.process?.replica;
    if (!replica) return;
    const { voters } = replica.status().membership;
    const removed = this.#rejoinedNames()
      .map(asNodeId)
      .filter((it) => !voters.includes(it));
    if (removed.length === 0) return;
    this.#log(`an operator adds ${removed.join(', ')} to the other cluster again`);
    void replica.changeMembership([...voters, ...removed], []);
  }

  /** Waits until every given host has served a read as a voter, or a violation is found. Returns false on timeout. */
  async #untilServing(machines: readonly Machine[], ms: number): Promise<boolean> {
    const endMs = this.#clock.now() + ms;
    const isOver = (): boolean =>
      this.#violation !== null || machines.every((machine) => this.#serving.has(machine));
    this.#serving.clear();
    while (!isOver() && this.#clock.now() < endMs) await this.#advance(500);
    return isOver();
  }

  async #advance(ms: number): Promise<void> {
    if (this.#violation === null) await this.#clock.advance(ms);
  }

  /** Sends a write and a read, each to a random machine. */
  #sendRequests(): void {
    const all = [...this.#site, ...this.#otherCluster, ...this.#faults.clones];
    const running = all.filter(({ process }) => process?.replica);
    if (running.length === 0) return;
    const [writer, reader] = [this.#rng.pick(running), this.#rng.pick(running)];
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
      if (lost === undefined || this.#isUnrestricted) return;
      this.#fail('no acknowledged write is lost', `a read at ${reader.address} lacks ${lost}`);
    });
  }

  #acknowledgedAt({ addresses }: Machine): string[] {
    const writes = this.#acknowledged.get(addresses) ?? [];
    this.#acknowledged.set(addresses, writes);
    return writes;
  }

  /** Checks that a write has the same predecessor on every node, which proves that no node mixes two diverged logs. */
  #checkPosition({ address }: Machine, write: string, earlier: readonly string[]): void {
    const position = `${earlier.length} writes that end with ${earlier.at(-1) ?? 'none'}`;
    const known = this.#positions.get(write) ?? position;
    this.#positions.set(write, known);
    if (known === position) return;
    const detail = `${address} applies ${write} after ${position}, and another node after ${known}`;
    this.#fail('diverged logs are never combined', detail);
  }

  #log(line: string): void {
    if (this.#violation === null)
      this.#trace.push(`${this.#clock.now().toFixed(0).padStart(6)} ms  ${line}`);
  }

  #fail(rule: string, detail: string): void {
    this.#violation ??= { rule, detail };
  }
}
