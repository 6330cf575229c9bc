/** Reports corruption of a node's files. */

import type { CorruptionStatus } from '../../cluster/startup/repairability.ts';
import type { ReadError } from '../../persistence/disk/read-error.ts';
import {
  corruptionText,
  type FileCorruption,
} from '../../persistence/integrity/file-corruption.ts';
import type { CorruptionEvent } from './corruption-event.ts';
import { remedyOf } from './corruption-remedies.ts';

/** How long a repair request may be pending before a `waiting` event is reported, in milliseconds. */
const waitingEventDelayMs = 2000;

/** Emits one event per recovery step, suppressing repeats. */
export class CorruptionReporter {
  /** The latest corruption or recovery event; null while the node's files are intact. */
  current: CorruptionEvent | null = null;
  readonly #onEvent: (event: CorruptionEvent) => void;
  /**
   * The message of the last `found` event. Used to suppress repeats, because a node detects the same corruption at
   * every attempt to start.
   */
  #lastFoundMessage: string | null = null;
  readonly #directory: string;

  constructor(directory: string, onEvent: (event: CorruptionEvent) => void) {
    this.#directory = directory;
    this.#onEvent = onEvent;
  }

  /** Reports corruption. Returns a message that names the corrupt file and says how to recover. */
  corrupt({ corruption, repairability, repairRequest }: CorruptionStatus): string {
    const { where } = corruption;
    const found = `${corruptionText(corruption)}. ${remedyOf(repairability, this.#directory)}`;
    if (found !== this.#lastFoundMessage) this.#report({ kind: 'found', where, message: found });
    this.#lastFoundMessage = found;
    if (
      repairability === 'heals' &&
      repairRequest !== null &&
      repairRequest.waitedMs >= waitingEventDelayMs
    ) {
      const message =
        `${corruptionText(corruption)}. This node is waiting for an intact majority to approve its repair: ` +
        `${repairRequest.reason}. ` +
        'Start the nodes that do not respond. If no majority is intact, keep all files, and see docs/library/corruption.md';
      this.#report({ kind: 'waiting', where, message });
    }
    return found;
  }

  unreadable(failure: ReadError): void {
    this.#lastFoundMessage = null;
    const message = `${failure.message}. This node will retry. Check its disk, and keep its files`;
    this.#report({ kind: 'unreadable', where: failure.path, message });
  }

  quarantined(folder: string): void {
    this.#lastFoundMessage = null;
    const message = `this node has moved its damaged files to ${folder}, and is fetching a new copy of the data from the other nodes`;
    this.#report({ kind: 'setAside', where: folder, message });
  }

  healed(): void {
    if (this.current === null) return;
    const { kind, where } = this.current;
    const how =
      kind === 'setAside' ? `The damaged files are in ${where}` : `${where} can be read again`;
    this.current = null;
    this.#lastFoundMessage = null;
    this.#onEvent({ kind: 'healed', where, message: `this node is intact again. ${how}` });
  }

  repaired(corruption: FileCorruption): void {
    const message = `${corruptionText(corruption)}. This node has rewritten it. Check its disk`;
    this.#onEvent({ kind: 'repaired', where: corruption.where, message });
  }

  #report(event: CorruptionEvent): void {
    if (event.message === this.current?.message) return;
    this.current = event;
    this.#onEvent(event);
  }
}
