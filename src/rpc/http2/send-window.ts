/** How much data the other side of a connection takes, and the streams that wait for that. */

import {
  ConnectionFault,
  defaultWindowBytes,
  errors,
  maxFrameBytes,
  maxWindowBytes,
} from './protocol.ts';

/** A stream, as far as its window is concerned. */
interface Sender {
  sendWindow: number;
  /** Sends what the windows allow, and not much more than `mostBytes`. */
  pump(mostBytes?: number): void;
}

const tooLarge = (): ConnectionFault =>
  new ConnectionFault(errors.flowControlError, 'a window becomes too large');

export class SendWindow {
  /** For all streams together, in bytes. */
  left: number = defaultWindowBytes;
  /** What each new stream begins with. */
  streamBytes: number = defaultWindowBytes;
  /** How much data waits, in bytes. */
  waitingBytes = 0;
  readonly #waiting = new Set<Sender>();
  readonly #isBusy: () => boolean;

  /** @param isBusy whether the socket takes nothing now */
  constructor(isBusy: () => boolean = () => false) {
    this.#isBusy = isBusy;
  }

  /** A stream has data that cannot be sent now. */
  wait(stream: Sender): void {
    this.#waiting.add(stream);
  }

  forget(stream: Sender): void {
    this.#waiting.delete(stream);
  }

  /** @throws ConnectionFault when the window becomes too large */
  addCredit(bytes: number): void {
    this.left += bytes;
    if (this.left > maxWindowBytes) throw tooLarge();
    this.pump();
  }

  /** Streams that are open get the difference, which may make their windows negative. */
  resizeStreams(streams: Iterable<Sender>, bytes: number): void {
    const change = bytes - this.streamBytes;
    this.streamBytes = bytes;
    for (const stream of streams) {
      if (stream.sendWindow + change > maxWindowBytes) throw tooLarge();
      stream.sendWindow += change;
    }
  }

  /** Lets waiting streams send in turn, so that a long answer does not hold up the others. */
  pump(): void {
    /** How many in a row still wait and could send nothing, because of their own windows. */
    let stuck = 0;
    for (const stream of this.#waiting) {
      if (this.left <= 0 || stuck >= this.#waiting.size || this.#isBusy()) return;
      const { left } = this;
      // If it has more to send, it comes last.
      this.#waiting.delete(stream);
      stream.pump(maxFrameBytes);
      if (this.left < left) stuck = 0;
      else if (this.#waiting.has(stream)) stuck++;
    }
  }
}
