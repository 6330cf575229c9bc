/** Injects faults into a store test. Each kind has its own schedule, so faults overlap in all combinations. */

import { allPartitionShapes, randomPartition } from '../../../src/lab/model/faults/partitions.ts';
import { randomTarget } from '../../../src/lab/model/faults/targets.ts';
import { bootstrapWithFault } from './bootstrap-faults.ts';
import { clone } from './clones.ts';
import { corrupt } from './corruption.ts';
import { rollBack, wipe } from './data-loss.ts';
import type { ExpectedWrites } from './expected-writes.ts';
import {
  FaultContext,
  type FaultContextOptions,
  type FaultTiming,
  type InjectedFault,
} from './fault-context.ts';
import {
  identityFaults,
  minorityFaults,
  type ProcessFault,
  type StoreFault,
} from './fault-kinds.ts';
import { ForeignCluster } from './foreign-cluster.ts';
import { changeMember, isLeader } from './gateway.ts';
import type { StoreMembers } from './members.ts';
import { sleep } from './sleep.ts';
import { type Compact, SmallDisks } from './small-disks.ts';
import { throttleLinks } from './throttled-links.ts';
import type { TimeLimit } from './time-limit.ts';

const diskStates = ['full', 'failing', 'stalled', 'lost'] as const;

/** The longest delay of a slow link, in milliseconds. */
const maxDelayMs = 1000;

/** The timeout for finding the leader, in milliseconds. */
const leaderLookupTimeoutMs = 300;

export interface NemesisOptions extends FaultContextOptions {
  readonly names: readonly string[];
  readonly nemesisIntervalSeconds: number;
}

type EndFault = () => Promise<void>;

export class Nemesis {
  readonly #options: NemesisOptions;
  readonly #members: StoreMembers;
  readonly #context: FaultContext;
  readonly #foreignCluster: ForeignCluster;
  readonly #smallDisks: SmallDisks | null;
  readonly #faults: readonly StoreFault[];

  constructor(options: NemesisOptions, members: StoreMembers, expectedWrites: ExpectedWrites) {
    this.#options = options;
    this.#members = members;
    this.#context = new FaultContext(options, members, expectedWrites);
    this.#foreignCluster = new ForeignCluster(this.#context);
    const { minority } = this.#context;
    this.#faults = options.faults.filter((it) => minority > 0 || !minorityFaults.includes(it));
    if (this.#faults.includes('corrupt')) members.enableSelfRepair();
    this.#smallDisks = this.#faults.includes('space') ? new SmallDisks(this.#context) : null;
  }

  get injected(): readonly InjectedFault[] {
    return this.#context.injected;
  }

  /** Resolves when a member that should have been rejected acknowledges a write. */
  get violationDetected(): Promise<void> {
    return this.#context.violationDetected;
  }

  /**
   * Starts the cluster. If `wipe`, `rollback`, `clone` or `stranger` is enabled, injects one of them during bootstrap
   * and waits for it to end.
   */
  async bootstrap(): Promise<void> {
    const possible = identityFaults.filter((fault) => this.#faults.includes(fault));
    if (possible.length === 0) return this.#members.startAll();
    await bootstrapWithFault(this.#context.rng.pick(possible), this.#context, this.#foreignCluster);
    // Wait for all members before injecting more faults. A member that has never contacted its peers cannot detect
    // their data loss.
    await this.#context.untilHealthy(this.#members.names);
  }

  /** Injects faults until the time limit, and resolves when all have ended. */
  async run(limit: TimeLimit, compact: Compact): Promise<void> {
    await Promise.all(this.#faults.map((fault) => this.#repeat(fault, limit, compact)));
  }

  /** Resolves when all members, including those of the foreign cluster, are caught-up voters. */
  async untilHealthy(): Promise<void> {
    await this.#context.untilHealthy(this.#members.names);
    await this.#foreignCluster.untilHealthy();
  }

  /** Aborts all faults in progress. */
  stop(): void {
    this.#context.stop();
  }

  /** Returns the violations detected during fault injection. Call this after all faults have ended. */
  async check(): Promise<string[]> {
    return [...(await this.#foreignCluster.check()), ...this.#context.violations];
  }

  async #repeat(fault: StoreFault, limit: TimeLimit, compact: Compact): Promise<void> {
    const { nemesisIntervalSeconds } = this.#options;
    const pause = (): Promise<void> =>
      limit.sleep(nemesisIntervalSeconds * this.#context.rng.integer(500, 1500));
    const timing = { pause, isOver: () => limit.leftMs === 0 };
    // The `rollback` fault skips the initial delay, because its copy of a data directory needs time to become stale.
    if (fault !== 'rollback') await pause();
    for (; limit.leftMs > 0; await pause()) await this.#inject(fault, timing, compact);
  }

  /** Injects one fault, and resolves when it has ended. */
  async #inject(fault: StoreFault, timing: FaultTiming, compact: Compact): Promise<void> {
    switch (fault) {
      case 'wipe':
        return wipe(this.#context, timing);
      case 'rollback':
        return rollBack(this.#context, timing);
      case 'clone':
        return clone(this.#context, timing);
      case 'stranger':
        await this.#foreignCluster.crossConnect(timing);
        // Redirecting peer addresses to the foreign cluster acts like a partition. Pause afterwards, to give members
        // time to rejoin.
        return timing.pause();
      case 'thin': {
        const member = (await this.#maybeLeader()) || this.#context.rng.pick(this.#options.names);
        return throttleLinks(this.#context, member, timing);
      }
      case 'corrupt':
        return corrupt(this.#context, () => this.#maybeLeader(), timing);
      case 'space':
        await this.#smallDisks?.fill(compact, timing);
        // A full disk stops most writes. Without this pause, too few writes would run during the other faults.
        return timing.pause();
      case 'member':
        return this.#replace(timing);
      default: {
        const end = await this.#begin(fault);
        await timing.pause();
        await end();
      }
    }
  }

  /** Logs a fault. Returns a function that ends the fault and records the end time. */
  #recordFault(
    kind: StoreFault,
    text: string,
    members: readonly string[],
    end: EndFault,
  ): EndFault {
    const recordEnd = this.#context.recordFault(kind, text, members);
    return async () => {
      await end();
      recordEnd();
    };
  }

  /** Starts a fault. Returns a function that ends it. */
  async #begin(fault: 'partition' | 'slow' | 'clock' | ProcessFault): Promise<EndFault> {
    if (fault === 'partition') return this.#partition();
    const context = this.#context;
    const { names } = this.#options;
    if (fault === 'slow') return this.#slow(context.rng.pick(names));
    const leader = await this.#maybeLeader();
    if (fault === 'clock') return this.#setClock(leader || context.rng.pick(names));
    const { free } = context.memberLocks;
    if (free.length === 0) return async () => {};
    const nodes = free.includes(leader) ? [leader] : randomTarget(free, context.rng).nodes;
    const release = context.memberLocks.acquireFree(nodes);
    const end = await this.#injectProcessFault(fault, nodes);
    return async () => {
      await end();
      release();
    };
  }

  /**
   * Returns the leader half of the time, and otherwise ''. Targeting the leader exercises the failover of leases,
   * clients and in-flight commands.
   */
  async #maybeLeader(): Promise<string> {
    return this.#context.rng.pick([true, false]) ? await this.#findLeader() : '';
  }

  /** The leader's name, or '' if no member reports itself as the leader. */
  async #findLeader(): Promise<string> {
    const { clock, names } = this.#options;
    const responses = this.#members.endpoints.map(async (endpoint, at): Promise<string> => {
      if (await isLeader(endpoint)) return names[at] as string;
      throw new Error('not the leader');
    });
    const none = sleep(clock, leaderLookupTimeoutMs).then(() => '');
    return await Promise.race([Promise.any(responses).catch(() => none), none]);
  }

  #partition(): EndFault {
    const { links } = this.#members;
    const shape = this.#context.rng.pick(allPartitionShapes);
    links.cut(randomPartition(shape ?? 'one', this.#options.names, this.#context.rng));
    return this.#recordFault('partition', `${shape}`, [], async () => links.cut(new Map()));
  }

  #slow(member: string): EndFault {
    const { links } = this.#members;
    const ms = this.#context.rng.integer(10, maxDelayMs);
    links.slow({ member, ms });
    return this.#recordFault('slow', `${ms} ms delay to and from ${member}`, [], async () =>
      links.slow(null),
    );
  }

  /** Shifts a member's clock by between one second and twelve days, until the fault ends. */
  #setClock(member: string): EndFault {
    const seconds = 2 ** this.#context.rng.below(21);
    const isAhead = this.#context.rng.below(2) === 0;
    this.#members.setClock(member, (isAhead ? 1000 : -1000) * seconds);
    const text = `${member} is ${seconds} s ${isAhead ? 'ahead' : 'behind'}`;
    return this.#recordFault('clock', text, [], async () => this.#members.setClock(member, 0));
  }

  async #injectProcessFault(fault: ProcessFault, nodes: readonly string[]): Promise<EndFault> {
    const members = this.#members;
    if (fault === 'disk') return this.#breakDisks(nodes);
    const forEach = (action: (name: string) => void) => async () => nodes.forEach(action);
    if (fault === 'pause') {
      for (const name of nodes) members.signal(name, 'SIGSTOP');
      const resume = forEach((name) => members.signal(name, 'SIGCONT'));
      return this.#recordFault(fault, nodes.join(', '), nodes, resume);
    }
    const restart = forEach((name) => members.restart(name));
    const end = this.#recordFault(fault, nodes.join(', '), nodes, restart);
    await Promise.all(nodes.map((name) => members.kill(name)));
    return end;
  }

  #breakDisks(nodes: readonly string[]): EndFault {
    const members = this.#members;
    const state = this.#context.rng.pick(diskStates);
    for (const name of nodes) members.breakDisk(name, state);
    const repair = async (name: string): Promise<void> => {
      if (state !== 'lost') return members.repairDisk(name);
      await members.kill(name);
      members.restart(name);
    };
    return this.#recordFault('disk', `${state}: ${nodes.join(', ')}`, nodes, async () => {
      await Promise.all(nodes.map(repair));
    });
  }

  /** Removes a member, and adds it again without its data. */
  async #replace({ pause, isOver }: FaultTiming): Promise<void> {
    const [context, members] = [this.#context, this.#members];
    const releaseLoss = await context.dataLossPermits.acquire(isOver);
    if (releaseLoss === null) return;
    const leader = await this.#maybeLeader();
    const name = context.intact.includes(leader) ? leader : context.rng.pick(context.intact);
    context.membersWithoutData.add(name);
    const release = await context.memberLocks.acquire([name], isOver);
    if (release !== null) {
      const recordEnd = context.recordFault('member', `${name} is replaced`, [name]);
      members.allowExit(name);
      members.nextIncarnation(name);
      await this.#change('remove', name);
      await members.kill(name);
      await pause();
      await this.#change('add', name);
      members.replace(name);
      release();
      await context.untilHealthy([name]);
      recordEnd();
    }
    context.membersWithoutData.delete(name);
    releaseLoss();
  }

  /** Sends a membership change to each member in turn until it succeeds. */
  async #change(what: 'add' | 'remove', name: string): Promise<void> {
    const { endpoints } = this.#members;
    const peerURLs = [this.#members.peerUrlOf(name)];
    for (let at = 0; !this.#context.isStopped(); at++) {
      const endpoint = endpoints[at % endpoints.length] as string;
      const change = changeMember(endpoint, what, peerURLs);
      const isDone = await change.then(
        () => true,
        () => false,
      );
      if (isDone) return;
      await sleep(this.#options.clock, 100);
    }
  }
}
