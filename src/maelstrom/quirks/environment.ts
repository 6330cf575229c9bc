/** What Maelstrom does not tell a node: which test it belongs to, where its data is, and how long clients wait. */

import type { WalObserver } from '../../observe/instruments/wal.ts';
import type { LogStore } from '../../persistence/log-store.ts';
import { MemoryStore } from '../../persistence/memory.ts';
import { estimateRoundTrip } from '../../raft/timing/adaptive-timeout.ts';
import { type Clock, realClock } from '../../replica/clock.ts';
import type { Replica } from '../../replica/replica.ts';
import type { MaelstromNode } from '../node.ts';
import type { Logged, StoredWorkload } from '../stored-workload.ts';
import { Deadlines } from './deadlines.ts';
import { holdInitReply } from './init-reply.ts';
import { forgetfulStore, storeInDirectory } from './node-store.ts';
import { storeForRun } from './run-store.ts';
import { findTestRun, type TestRun } from './test-run.ts';

/** What the user has decided. `ServeOptions` and `NodeFlags` document each field. */
export interface EnvironmentOptions {
  readonly requestTimeoutMs?: number | null;
  readonly isUnderMaelstrom?: boolean;
  readonly clock?: Clock;
  readonly createStore?: () => LogStore<Logged<unknown>>;
  readonly dataDir?: string | null;
  readonly isInMemory?: boolean;
}

type StartedReplica = Pick<
  Replica<never, never, never>,
  'hasCaughtUp' | 'responseTimeoutMs' | 'view'
>;

export class Environment {
  readonly run: TestRun = findTestRun();
  readonly deadlines: Deadlines;
  readonly #workload: StoredWorkload<unknown>;
  readonly #options: EnvironmentOptions;

  constructor(workload: StoredWorkload<unknown>, options: EnvironmentOptions) {
    const { requestTimeoutMs = null, clock = realClock, createStore } = options;
    const { isUnderMaelstrom = !createStore && this.run.launcher !== null } = options;
    this.#workload = workload;
    this.#options = options;
    this.deadlines = new Deadlines(workload.name, { requestTimeoutMs, isUnderMaelstrom, clock });
  }

  /**
   * Makes a node delay `init_ok` until the first election, and track how long its requests may have waited.
   *
   * @param replica returns null until the replica has started
   */
  attach(node: MaelstromNode, replica: () => StartedReplica | null, tickMs: number): void {
    if (node.hasProcessStreams) node.drainFor(this.deadlines.maxDrainMs);
    holdInitReply(node, () => replica()?.hasCaughtUp ?? false, this.run.launcher);
    this.deadlines.trackAge(node, () => {
      const started = replica();
      if (started === null) return 0;
      // The leader derives the election timeout from its measurements. On this transport, it is the response timeout.
      const electionTicks = Math.round(started.responseTimeoutMs() / tickMs);
      return estimateRoundTrip(electionTicks, started.view.settings, node.nodeIds.length) * tickMs;
    });
  }

  /** Whether a running node has custom streams and a custom clock. Its seed then determines everything. */
  isSimulated(node: MaelstromNode): boolean {
    const { clock = realClock } = this.#options;
    return !node.readsStdin && this.run.launcher === null && clock !== realClock;
  }

  /** @throws RpcError if the node could forget an acknowledged write, unless `--in-memory` allows that */
  async openStore(node: MaelstromNode, wal: WalObserver = {}): Promise<LogStore<Logged<unknown>>> {
    const { createStore, dataDir = null, isInMemory = false } = this.#options;
    const { run } = this;
    const workload = this.#workload;
    if (isInMemory) return forgetfulStore(node, run);
    if (dataDir !== null) return await storeInDirectory(dataDir, { node, workload, run }, wal);
    const store = createStore?.();
    const isUnitTest = !node.readsStdin && run.directory === null;
    if (isUnitTest || this.isSimulated(node)) return store ?? new MemoryStore();
    if (store !== undefined && !(store instanceof MemoryStore)) return store;
    return await storeForRun({ node, workload, run, memory: store });
  }
}
