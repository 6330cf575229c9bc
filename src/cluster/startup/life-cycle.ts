/**
 * The life cycle of a node, for the library and the store. An *incarnation* is one run of a replica and its resources.
 *
 *     ┌─▶ start ─▶ run ─▶ stop
 *     │     └───────┤
 *     │             ├─ a read fails ─────────▶ wait until the file can be read ─┐
 *     │             ├─ the disk is full ─────▶ wait for a second ───────────────┤
 *     │             ├─ too corrupt to run ───▶ request repair ─ not approved ───┤
 *     │             │                             ▼                             │
 *     │             └─ repair is approved ───▶ quarantine the files ────────────┤
 *     └─────────────────────────────────────────────────────────────────────────┘
 *
 * A node that starts without files rejoins: see cluster/identity/admission.ts. file-monitor.ts monitors a running node.
 */

import { systemCodeOf } from '../../common/system-remedy.ts';
import { type Disk, isDiskFull } from '../../persistence/disk/disk.ts';
import { ReadError, readErrorOf } from '../../persistence/disk/read-error.ts';
import {
  corruptionOf,
  corruptionText,
  type FileCorruption,
} from '../../persistence/integrity/file-corruption.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import { type RepairApproval, RepairRequest, type SurvivingIdentity } from '../identity/index.ts';
import type { Network } from '../transport/index.ts';
import {
  type CorruptionStatus,
  type Repairability,
  type RepairConditions,
  repairabilityOf,
} from './repairability.ts';
import { whenReadable } from './when-readable.ts';

export type LifeCycleStep =
  | { readonly kind: 'start' }
  | { readonly kind: 'reread'; readonly failure: ReadError }
  | { readonly kind: 'awaitSpace'; readonly error: unknown }
  /** Asks the peers to approve repairing this node. `error` is set if the corruption made startup fail. */
  | {
      readonly kind: 'requestRepair';
      readonly corruption: FileCorruption;
      readonly error?: unknown;
    }
  | { readonly kind: 'setAside'; readonly approval: RepairApproval }
  | { readonly kind: 'stop' };

/**
 * A node that needs a repair because its log cannot be loaded. `voters` is only a guess, because the actual membership
 * is stored in that log.
 */
export interface RepairRequester extends RepairConditions {
  /** The cluster's name on the network. */
  readonly name: string;
  readonly survivingIdentity: SurvivingIdentity;
  /** A random ID that distinguishes this start of the node from earlier ones. */
  readonly run: string;
  /** Opens the network for contacting the peers. Resolves to null if the node has none. */
  network(): Promise<Network | null>;
}

export interface LifeCycleOptions {
  readonly clock: Clock;
  readonly diskOf: (folder: string) => Disk;
  /**
   * Starts the replica and calls `onStarted`. Resolves to the next step once the replica and its resources are closed.
   */
  readonly runIncarnation: (onStarted: () => void) => Promise<LifeCycleStep>;
  /** Gathers the information for a repair request. Resolves to null if the node has no data directory to repair. */
  readonly repairRequester: () => Promise<RepairRequester | null>;
  readonly quarantine: (approval: RepairApproval) => Promise<void>;
  /** Reports the corruption status before the node asks its peers for a repair, and periodically while it waits. */
  readonly onCorrupt: (corrupt: CorruptionStatus) => void;
  /** Called and awaited just before the node asks its peers to approve a repair. */
  readonly onRepairRequest?: (() => Promise<void>) | undefined;
  readonly onUnreadable: (failure: ReadError) => void;
  /** Decides what happens when a step fails because the disk is full. Default: `run` rejects. */
  readonly onNoSpace?: (error: unknown) => 'wait' | 'fail';
  /** Creates the error, including recovery advice, for a corrupt node that cannot repair itself. */
  readonly createUnrepairableError: (
    corruption: FileCorruption,
    repairability: Repairability,
    error: unknown,
  ) => Error;
}

const start = { kind: 'start' } as const;

/** The pause between restarts on a full disk. */
const fullDiskRetryMs = 1000;

export class LifeCycle {
  readonly #options: LifeCycleOptions;
  #hasRun = false;
  isStopped = false;
  /** Interrupts the current wait. */
  #interrupt = (): void => {};
  /** The path of the last file that could not be read. Cleared once the replica starts successfully. */
  #unreadable: string | null = null;

  constructor(options: LifeCycleOptions) {
    this.#options = options;
  }

  /** Runs the node, restarting it after recoverable failures, until it stops. Rejects if it cannot start or recover. */
  async run(): Promise<void> {
    for (let step: LifeCycleStep = start; step.kind !== 'stop' && !this.isStopped;) {
      const { kind }: LifeCycleStep = step;
      step = await this.#runStep(step).catch((error: unknown) => this.#stepAfter(error, kind));
    }
  }

  /** Prevents further restarts and interrupts any wait. The caller must stop the running replica itself. */
  stop(): void {
    this.isStopped = true;
    this.#interrupt();
  }

  async #runStep(step: Exclude<LifeCycleStep, { kind: 'stop' }>): Promise<LifeCycleStep> {
    const { runIncarnation, quarantine, onUnreadable, onNoSpace, clock } = this.#options;
    switch (step.kind) {
      case 'start':
        return await runIncarnation(() => {
          this.#hasRun = true;
          this.#unreadable = null;
        });
      case 'reread':
        this.#unreadable = step.failure.path;
        onUnreadable(step.failure);
        return await this.#wait((done) => whenReadable(step.failure.path, this.#options, done));
      case 'awaitSpace':
        if (onNoSpace?.(step.error) !== 'wait') throw step.error;
        return await this.#wait((done) => clock.after(fullDiskRetryMs, done));
      case 'requestRepair':
        return await this.#requestRepair(step.corruption, step.error);
      case 'setAside':
        await quarantine(step.approval);
        return start;
    }
  }

  #wait(begin: (done: () => void) => Cancel): Promise<LifeCycleStep> {
    return new Promise((resolve) => {
      const cancel = begin(() => resolve(start));
      this.#interrupt = () => {
        cancel();
        resolve(start);
      };
      if (this.isStopped) this.#interrupt();
    });
  }

  #stepAfter(error: unknown, failed: LifeCycleStep['kind']): LifeCycleStep {
    const corruption = corruptionOf(error);
    if (corruption !== null && failed === 'start')
      return { kind: 'requestRepair', corruption, error };
    if (isDiskFull(error) && failed !== 'awaitSpace') return { kind: 'awaitSpace', error };
    const failure = readErrorOf(error);
    // Wait for the file only if the node has run before. On the first start, fail, because the caller is waiting.
    if (failure !== null && this.#hasRun) return { kind: 'reread', failure };
    // After a read failure, treat any further system error as the same disk outage, and keep waiting.
    if (this.#unreadable === null || systemCodeOf(error) === null) throw error;
    return { kind: 'reread', failure: new ReadError(this.#unreadable, error as Error) };
  }

  async #requestRepair(corruption: FileCorruption, error: unknown): Promise<LifeCycleStep> {
    const { repairRequester, onCorrupt, createUnrepairableError } = this.#options;
    let requester = await repairRequester();
    if (requester === null) throw error;
    if (repairabilityOf(corruption, requester) !== 'heals') {
      // Notify the peers, so that they can report the corruption. Their response also has a more reliable list of
      // voters than this node has.
      const response = await this.#contactPeers(requester, corruption, false).catch(() => null);
      requester = { ...requester, voters: response?.voters ?? requester.voters };
    }
    const repairability = repairabilityOf(corruption, requester);
    if (repairability !== 'heals') throw createUnrepairableError(corruption, repairability, error);
    onCorrupt({ corruption, repairability, repairRequest: null });
    await this.#options.onRepairRequest?.();
    const approval = (await this.#contactPeers(requester, corruption, true))?.approval;
    return approval ? { kind: 'setAside', approval } : start;
  }

  /** Reports the corruption to the peers, and optionally requests a repair. Null if no peer can be contacted. */
  async #contactPeers(
    requester: RepairRequester,
    corruption: FileCorruption,
    requestsRepair: boolean,
  ) {
    const { clock, onCorrupt } = this.#options;
    const hasOthers = requester.voters.some((voter) => voter !== requester.node);
    const network =
      hasOthers && requester.isSupported && requester.isIdentified && (await requester.network());
    if (!network || this.isStopped) return null;
    const sinceMs = clock.now();
    const repairRequest: RepairRequest = new RepairRequest({
      ...requester,
      corruption: corruptionText(corruption),
      requestsRepair,
      network,
      clock,
      onWaiting(reason) {
        const repairability = repairabilityOf(corruption, {
          ...requester,
          voters: repairRequest.voters ?? requester.voters,
        });
        onCorrupt({
          corruption,
          repairability,
          repairRequest: { reason, waitedMs: clock.now() - sinceMs },
        });
      },
    });
    this.#interrupt = () => repairRequest.stop();
    return { approval: await repairRequest.run(), voters: repairRequest.voters };
  }
}
