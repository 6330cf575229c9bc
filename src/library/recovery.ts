/** Tracks a node from the stop of a corrupt replica until the next replica has caught up. */

import type { Guard } from '../identity/index.ts';
import type { Cancel, Clock, Replica } from '../replica/index.ts';
import type { FileMonitor } from '../startup/file-monitor.ts';
import type { DamageReports } from './damage-reports.ts';

/** How often to check whether the node has caught up. */
const pollMs = 100;

interface IncarnationParts {
  readonly guard: Guard | null;
  readonly watch: FileMonitor | null;
}

export class Recovery {
  /** False while the machine may be empty, or older than a state that the node has already served. */
  hasState = true;
  /** The command version to use while `hasState` is false, because an empty registry would give 0. */
  commandVersion = 0;
  /** False until the node has its state, and has checked its files. */
  #isOver = true;
  readonly #clock: Clock;
  readonly #reports: DamageReports;
  #stopPolling: Cancel = () => {};
  #isStopped = false;

  constructor(clock: Clock, reports: DamageReports) {
    this.#clock = clock;
    this.#reports = reports;
  }

  /** Call this before the machine loses its state. */
  begin(commandVersion: number): void {
    this.#stopPolling();
    this.hasState = false;
    this.#isOver = false;
    this.commandVersion = commandVersion;
  }

  /** Call this when a new replica has started. */
  follow(
    { guard, watch }: IncarnationParts,
    replica: Pick<Replica<never, never, never>, 'hasCaughtUp'>,
  ): void {
    if (this.hasState || this.#isStopped || guard === null || watch === null) return;
    // Startup does not read the machine's SSTables, so it may have succeeded despite corrupt files.
    let isChecked = false;
    void watch.scrub.checkNow().then(() => {
      isChecked = true;
    });
    this.#stopPolling = this.#clock.every(pollMs, () => {
      if (!replica.hasCaughtUp || guard.isRejoining) return;
      this.hasState = true;
      this.commandVersion = 0;
      if (!isChecked) return;
      this.#stopPolling();
      this.#isOver = true;
      this.report(watch);
    });
  }

  /** Reports the present state of the files. */
  report({ damaged, unreadable }: FileMonitor): void {
    if (damaged !== null) this.#reports.damaged(damaged);
    else if (unreadable !== null) this.#reports.unreadable(unreadable);
    else if (this.#isOver) this.#reports.healed();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopPolling();
  }
}
