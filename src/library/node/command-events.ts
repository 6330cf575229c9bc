/** Tells an observer how the state machine's state changes: by a command, or by a snapshot. */

import type { NodeFormats } from '../formats.ts';
import { encodingErrorOf, type Text } from '../machine/text.ts';
import type { NodeObserver } from '../node-options.ts';

export class CommandEvents<Command, Result> {
  readonly #observer: NodeObserver<Command, Result>;
  readonly #formats: Pick<NodeFormats<Command, Result, unknown>, 'command' | 'result'>;
  /** A node replays its log after repairing corrupt files. The events up to this index were already reported. */
  #lastIndex = 0;

  constructor(
    observer: NodeObserver<Command, Result>,
    formats: Pick<NodeFormats<Command, Result, unknown>, 'command' | 'result'>,
  ) {
    this.#observer = observer;
    this.#formats = formats;
  }

  onCommand(command: Text, result: Text, index: number): void {
    if (!this.#advancesTo(index)) return;
    // Give the observer freshly decoded copies, because the state machine may hold references to the originals.
    const decoded = this.#formats.command.decode(command);
    this.#observer.onCommand?.(decoded, this.#decodeResult(result), index);
  }

  onSnapshotRestored(index: number): void {
    if (this.#advancesTo(index)) this.#observer.onSnapshotRestored?.(index);
  }

  #advancesTo(index: number): boolean {
    if (index <= this.#lastIndex) return false;
    this.#lastIndex = index;
    return true;
  }

  /** Returns undefined if encoding or decoding failed, which must not stop the node. */
  #decodeResult(text: Text): Result {
    const none = undefined as Result;
    if (encodingErrorOf(text) !== null) return none;
    try {
      return this.#formats.result.decode(text);
    } catch {
      return none;
    }
  }
}
