/** The faults in a test of a store. Each kind comes and goes by itself, so they meet in every way. */

import { createRandom, nextInteger, type Random } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';
import { allPartitionShapes, drawPartition } from '../testbed/partitions.ts';
import { drawTarget } from '../testbed/targets.ts';
import { changeMember, isLeader } from './gateway.ts';
import type { StoreMembers } from './members.ts';
import { sleep } from './sleep.ts';
import type { TimeLimit } from './time-limit.ts';

export const storeFaults = [
  'partition',
  'slow',
  'kill',
  'pause',
  'disk',
  'member',
  'clock',
] as const;
export type StoreFault = (typeof storeFaults)[number];

/** Those that only this package's own store can be given. */
export const ownStoreFaults: readonly StoreFault[] = ['partition', 'slow', 'disk', 'clock'];

const diskStates = ['full', 'failing', 'stalled', 'lost'] as const;

/** The longest delay of a slow link, in milliseconds. */
const maxDelayMs = 1000;

/** How long to look for the leader, in milliseconds. */
const lookMs = 300;

export interface NemesisOptions {
  readonly clock: Clock;
  readonly names: readonly string[];
  readonly faults: readonly StoreFault[];
  readonly nemesisIntervalSeconds: number;
  readonly seed: number;
  readonly print: (line: string) => void;
}

type End = () => Promise<void>;

/** A fault that was injected, for the report. */
export interface Injected {
  readonly kind: StoreFault;
  readonly text: string;
  /** Members that were hit themselves, and not only their links. */
  readonly members: readonly string[];
  readonly fromMs: number;
  toMs: number;
}

export class Nemesis {
  readonly #options: NemesisOptions;
  readonly #members: StoreMembers;
  readonly #random: Random;
  /** Members that have a fault of their own. No other one may touch them. */
  readonly #away = new Set<string>();
  readonly injected: Injected[] = [];
  #isStopped = false;

  constructor(options: NemesisOptions, members: StoreMembers) {
    this.#options = options;
    this.#members = members;
    this.#random = createRandom(options.seed + 1);
  }

  /** Resolves when the time is over, and all faults have ended. */
  async run(limit: TimeLimit): Promise<void> {
    await Promise.all(this.#options.faults.map((fault) => this.#repeat(fault, limit)));
  }

  /** Gives up a change of members that is still not done. */
  stop(): void {
    this.#isStopped = true;
  }

  async #repeat(fault: StoreFault, limit: TimeLimit): Promise<void> {
    const { nemesisIntervalSeconds } = this.#options;
    const pause = (): Promise<void> =>
      limit.sleep(nemesisIntervalSeconds * nextInteger(this.#random, 500, 1500));
    for (await pause(); limit.leftMs > 0; await pause()) {
      const end = await this.#begin(fault);
      await pause();
      await end();
    }
  }

  /** Tells of a fault. Returns what ends it, and notes when. */
  #note(kind: StoreFault, text: string, members: readonly string[], end: End): End {
    const { clock, print } = this.#options;
    print(`${kind}: ${text}`);
    const injected = { kind, text, members, fromMs: clock.now(), toMs: Number.POSITIVE_INFINITY };
    this.injected.push(injected);
    return async () => {
      await end();
      injected.toMs = clock.now();
    };
  }

  /** Begins a fault. Returns what ends it. */
  async #begin(fault: StoreFault): Promise<End> {
    if (fault === 'partition') return this.#partition();
    const { names } = this.#options;
    if (fault === 'slow') return this.#slow(this.#one(names));
    const leader = nextInteger(this.#random, 0, 2) === 0 ? await this.#findLeader() : '';
    if (fault === 'clock') return this.#setClock(leader || this.#one(names));
    const here = names.filter((name) => !this.#away.has(name));
    if (here.length === 0) return async () => {};
    const drawn = fault === 'member' ? [this.#one(here)] : drawTarget(here, this.#random).nodes;
    // A new leader takes over leases, clients and half-finished commands.
    const nodes = here.includes(leader) ? [leader] : drawn;
    for (const name of nodes) this.#away.add(name);
    const end = await this.#strike(fault, nodes);
    return async () => {
      await end();
      for (const name of nodes) this.#away.delete(name);
    };
  }

  /** Its name, or '' if no member says that it leads. */
  async #findLeader(): Promise<string> {
    const { clock, names } = this.#options;
    const answers = this.#members.endpoints.map(async (endpoint, at): Promise<string> => {
      if (await isLeader(endpoint)) return names[at] as string;
      throw new Error('it follows');
    });
    const none = sleep(clock, lookMs).then(() => '');
    return await Promise.race([Promise.any(answers).catch(() => none), none]);
  }

  #one(names: readonly string[]): string {
    return names[nextInteger(this.#random, 0, names.length)] as string;
  }

  #partition(): End {
    const { links } = this.#members;
    const shape = allPartitionShapes[nextInteger(this.#random, 0, allPartitionShapes.length)];
    links.cut(drawPartition(shape ?? 'one', this.#options.names, this.#random));
    return this.#note('partition', `${shape}`, [], async () => links.cut(new Map()));
  }

  #slow(member: string): End {
    const { links } = this.#members;
    const ms = nextInteger(this.#random, 10, maxDelayMs);
    links.slow({ member, ms });
    return this.#note('slow', `${ms} ms from and to ${member}`, [], async () => links.slow(null));
  }

  /** Jumps by a second up to twelve days, and at the end back again. */
  #setClock(member: string): End {
    const seconds = 2 ** nextInteger(this.#random, 0, 21);
    const isAhead = nextInteger(this.#random, 0, 2) === 0;
    this.#members.setClock(member, (isAhead ? 1000 : -1000) * seconds);
    const text = `${member} is ${seconds} s ${isAhead ? 'ahead' : 'behind'}`;
    return this.#note('clock', text, [], async () => this.#members.setClock(member, 0));
  }

  async #strike(
    fault: 'kill' | 'pause' | 'disk' | 'member',
    nodes: readonly string[],
  ): Promise<End> {
    const members = this.#members;
    if (fault === 'member') return this.#replace(nodes[0] as string);
    if (fault === 'disk') return this.#breakDisks(nodes);
    const forEach = (action: (name: string) => void) => async () => nodes.forEach(action);
    if (fault === 'pause') {
      for (const name of nodes) members.signal(name, 'SIGSTOP');
      const goOn = forEach((name) => members.signal(name, 'SIGCONT'));
      return this.#note(fault, nodes.join(', '), nodes, goOn);
    }
    const restart = forEach((name) => members.restart(name));
    const end = this.#note(fault, nodes.join(', '), nodes, restart);
    await Promise.all(nodes.map((name) => members.kill(name)));
    return end;
  }

  #breakDisks(nodes: readonly string[]): End {
    const members = this.#members;
    const state = diskStates[nextInteger(this.#random, 0, diskStates.length)] ?? 'full';
    for (const name of nodes) members.breakDisk(name, state);
    const mend = async (name: string): Promise<void> => {
      if (state !== 'lost') return members.mendDisk(name);
      await members.kill(name);
      members.restart(name);
    };
    return this.#note('disk', `${state}: ${nodes.join(', ')}`, nodes, async () => {
      await Promise.all(nodes.map(mend));
    });
  }

  /** Removes a member, and adds it again without its data. */
  async #replace(name: string): Promise<End> {
    if (this.#options.names.length < 3) return async () => {};
    const end = this.#note('member', `${name} is replaced`, [name], async () => {
      await this.#change('add', name);
      this.#members.replace(name);
    });
    this.#members.letEnd(name);
    await this.#change('remove', name);
    await this.#members.kill(name);
    return end;
  }

  /** Asks all members in turn, until one has carried it out. */
  async #change(what: 'add' | 'remove', name: string): Promise<void> {
    const { endpoints } = this.#members;
    const peerURLs = [this.#members.peerUrlOf(name)];
    for (let at = 0; !this.#isStopped; at++) {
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
