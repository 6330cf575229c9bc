/** Tracks the members of a test cluster, their threads, and the current network partition. */

import type { LocalMember } from './local-members.ts';
import { MemberThread, type MemberThreadOptions } from './member-thread.ts';

/** A member of a test cluster. It keeps its data and its ports when it restarts. */
export interface ClusterMember {
  /** `n1`, `n2`, and so on. */
  readonly name: string;
  /** The URL at which clients reach this member. */
  readonly endpoint: string;
  readonly isRunning: boolean;
  /** Stops gracefully, as on `SIGTERM`: transfers leadership, and finishes open calls. */
  stop(): Promise<void>;
  /** Stops immediately, as on `SIGKILL`. */
  kill(): Promise<void>;
  /** Stops the member if it is running, and starts it. If it can reach a quorum, waits until it has caught up. */
  restart(): Promise<void>;
}

/** Returns the logging and message options for the named member. */
type ReportingOf = (name: string) => Pick<MemberThreadOptions, 'embedding' | 'onLog'>;

export class ClusterMembers {
  readonly all: readonly ClusterMember[];
  readonly #threads = new Map<string, MemberThread>();
  readonly #reportingOf: ReportingOf;
  /** The names of the members on one side of the network partition. */
  #isolated: readonly string[] = [];
  #hasEnded = false;

  /** Starts all members. */
  constructor(members: readonly LocalMember[], reportingOf: ReportingOf) {
    this.#reportingOf = reportingOf;
    this.all = members.map((member) => this.#handleOf(member));
    for (const member of members) this.#start(member);
  }

  #handleOf(member: LocalMember): ClusterMember {
    const { name, endpoint } = member;
    const thread = (): MemberThread => this.#threads.get(name) as MemberThread;
    let stopCount = 0;
    const end = (how: 'stop' | 'kill'): Promise<void> => {
      stopCount++;
      return thread()[how]();
    };
    return {
      name,
      endpoint,
      get isRunning() {
        return !thread().hasEnded;
      },
      stop: () => end('stop'),
      kill: () => end('kill'),
      restart: async () => {
        const stopCountBefore = stopCount;
        await thread().stop();
        if (this.#hasEnded) throw new Error(`${name} cannot restart: its cluster has stopped`);
        if (stopCount > stopCountBefore) throw new Error(`${name} was stopped during its restart`);
        // A concurrent `restart` call may have started the member in the meantime.
        const started = thread().hasEnded ? this.#start(member) : thread();
        await started.listening;
        if (this.#majority().includes(name)) await started.ready;
      },
    };
  }

  #start({ name, flags }: LocalMember): MemberThread {
    const thread = new MemberThread({
      flags,
      cutFrom: this.#unreachableFrom(name),
      ...this.#reportingOf(name),
    });
    this.#threads.set(name, thread);
    return thread;
  }

  get threads(): MemberThread[] {
    return [...this.#threads.values()];
  }

  /** Partitions the `isolated` members from the rest, replacing any earlier partition. */
  async partition(isolated: readonly string[]): Promise<void> {
    this.#isolated = isolated;
    await Promise.all(
      [...this.#threads].map(([name, thread]) => thread.cut(this.#unreachableFrom(name))),
    );
  }

  #unreachableFrom(name: string): string[] {
    const isIsolated = this.#isolated.includes(name);
    return this.all.map((it) => it.name).filter((it) => this.#isolated.includes(it) !== isIsolated);
  }

  /**
   * Returns the names of the running members on the majority side of the partition. Empty if no side has a majority.
   */
  #majority(): string[] {
    const running = this.all.filter(({ isRunning }) => isRunning).map(({ name }) => name);
    const sides = [true, false].map((isIsolated) =>
      running.filter((name) => this.#isolated.includes(name) === isIsolated),
    );
    return sides.find(({ length }) => length > this.all.length / 2) ?? [];
  }

  async leader(): Promise<ClusterMember> {
    for (let names = this.#majority(); names.length > 0; names = this.#majority()) {
      const leads = await Promise.all(names.map((name) => this.#threads.get(name)?.isLeader()));
      const leader = this.all.find(({ name }) => name === names[leads.indexOf(true)]);
      if (leader?.isRunning) return leader;
    }
    throw new Error('cannot elect a leader: no majority of the members is running and connected');
  }

  async end(): Promise<void> {
    this.#hasEnded = true;
    await Promise.all(this.all.map((member) => member.kill()));
  }
}
