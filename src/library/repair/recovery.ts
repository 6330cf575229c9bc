/** Tracks a node's recovery, from the time that its replica is retired until the new replica has caught up. */

import type { Guard } from '../../cluster/identity/index.ts';
import type { FileMonitor } from '../../cluster/startup/file-monitor.ts';
import type { Cancel, Clock, Replica } from '../../replica/index.ts';
import type { CorruptionReporter } from './corruption-reporter.ts';

/** How often to check whether the node has caught up. */
const pollMs = 100;

interface IncarnationParts {
  readonly guard: Guard | null;
  readonly monitor: FileMonitor | null;
}

export class Recovery {
  /** Whether the state is as new as any that the node has served. */
  #hasCaughtUp = (): boolean => true;
  #commandVersion = 0;
  /** Whether recovery is complete: the node has caught up, and has verified its files. */
  #isOver = true;
  readonly #clock: Clock;
  readonly #reports: CorruptionReporter;
  #stopPolling: Cancel = () => {};
  #isStopped = false;

  constructor(clock: Clock, reports: CorruptionReporter) {
    this.#clock = clock;
    this.#reports = reports;
  }

  /**
   * Whether the state machine is usable for reads. False while it may be empty, or older than a state that the node has
   * already served.
   */
  get hasState(): boolean {
    return this.#hasCaughtUp();
  }

  /** The command version from before the recovery, while the new replica's machine registry may still be empty. */
  get commandVersion(): number {
    return this.hasState ? 0 : this.#commandVersion;
  }

  /** Marks the start of a recovery. Call this before the state machine is reset. */
  begin(commandVersion: number): void {
    this.#stopPolling();
    this.#hasCaughtUp = () => false;
    this.#isOver = false;
    this.#commandVersion = commandVersion;
  }

  /** Polls a newly started replica, and ends the recovery once the replica has caught up and its files are verified. */
  follow(
    { guard, monitor }: IncarnationParts,
    replica: Pick<Replica<never, never, never>, 'hasCaughtUp'>,
  ): void {
    if (this.hasState || this.#isStopped) return;
    this.#hasCaughtUp = () => replica.hasCaughtUp && !guard?.isRejoining;
    if (monitor === null) return;
    // Verify the files now. Startup does not read the machine's SSTables, so it can succeed even if they are corrupt.
    let isChecked = false;
    void monitor.scrub.checkNow().then(() => {
      isChecked = true;
    });
    this.#stopPolling = this.#clock.every(pollMs, () => {
      if (!this.hasState || !isChecked) return;
      this.#stopPolling();
      this.#hasCaughtUp = () => true;
      this.#isOver = true;
      this.report(monitor);
    });
  }

  /** Reports the present state of the files. */
  report({ corruptionStatus, unreadable }: FileMonitor): void {
    if (corruptionStatus !== null) this.#reports.corrupt(corruptionStatus);
    else if (unreadable !== null) this.#reports.unreadable(unreadable);
    else if (this.#isOver) this.#reports.healed();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopPolling();
  }
}
