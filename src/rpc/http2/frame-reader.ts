/** Takes frames out of a stream of bytes, in place where a chunk has them whole. */

import {
  ConnectionFault,
  errors,
  frameHeaderBytes,
  maxFrameBytes,
  preface,
  uint31At,
} from './protocol.ts';

/** A frame. Its payload lies in `bytes` between `from` and `to`, valid during the call only. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly bytes: Buffer;
  readonly from: number;
  readonly to: number;
}

export class FrameReader {
  #prefaceLeft: string;
  /** The beginning of a frame whose end has not come yet. */
  #parts: Buffer[] = [];
  #bytes = 0;
  /** The size of that frame, as far as it is known. */
  #needs = 0;

  /** @param hasPreface whether the other side is a client */
  constructor(hasPreface: boolean) {
    this.#prefaceLeft = hasPreface ? preface : '';
  }

  /** @throws ConnectionFault when these are no frames */
  push(chunk: Buffer, onFrame: (frame: Frame) => void): void {
    let bytes = chunk;
    if (this.#bytes > 0) {
      this.#parts.push(chunk);
      this.#bytes += chunk.length;
      if (this.#bytes < Math.max(this.#needs, frameHeaderBytes)) return;
      bytes = Buffer.concat(this.#parts);
      this.#parts = [];
      this.#bytes = 0;
    }
    let at = this.#skipPreface(bytes);
    this.#needs = frameHeaderBytes;
    while (bytes.length - at >= frameHeaderBytes) {
      const length =
        ((bytes[at] as number) << 16) |
        ((bytes[at + 1] as number) << 8) |
        (bytes[at + 2] as number);
      if (length > maxFrameBytes) {
        throw new ConnectionFault(errors.frameSizeError, `a frame of ${length} bytes`);
      }
      const from = at + frameHeaderBytes;
      const to = from + length;
      this.#needs = frameHeaderBytes + length;
      if (to > bytes.length) break;
      const id = uint31At(bytes, at + 5);
      const type = bytes[at + 3] as number;
      onFrame({ type, flags: bytes[at + 4] as number, id, bytes, from, to });
      at = to;
      this.#needs = frameHeaderBytes;
    }
    if (at === bytes.length) return;
    this.#parts = [bytes.subarray(at)];
    this.#bytes = bytes.length - at;
  }

  #skipPreface(bytes: Buffer): number {
    if (this.#prefaceLeft === '') return 0;
    const part = bytes.toString('latin1', 0, this.#prefaceLeft.length);
    if (!this.#prefaceLeft.startsWith(part)) {
      throw new ConnectionFault(errors.protocolError, 'this is not HTTP/2');
    }
    this.#prefaceLeft = this.#prefaceLeft.slice(part.length);
    return part.length;
  }
}
