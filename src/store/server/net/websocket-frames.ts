/** The frames of a WebSocket (RFC 6455, section 5). */

import { ownCopy } from '../../../common/own-copy.ts';

export const opcodes = {
  continuation: 0,
  text: 1,
  binary: 2,
  close: 8,
  ping: 9,
  pong: 10,
} as const;

const [finalBit, maskBit] = [0x80, 0x80];

/** Encodes the header of a server frame with this payload length. */
export function frameHead(opcode: number, length: number, isFinal = true): Buffer {
  const first = isFinal ? finalBit | opcode : opcode;
  if (length < 126) return Buffer.of(first, length);
  if (length < 2 ** 16) return Buffer.of(first, 126, length >> 8, length & 0xff);
  const head = Buffer.of(first, 127, 0, 0, 0, 0, 0, 0, 0, 0);
  head.writeUIntBE(length, 4, 6);
  return head;
}

export interface FrameEvents {
  /** Called with each chunk of message data, and with a newline after each complete message. */
  readonly onData: (part: Uint8Array) => void;
  readonly onControl: (opcode: number, payload: Buffer) => void;
}

const lineEnd = Buffer.from('\n');

/** Reads the frames of a client. It passes messages on as they arrive, so it never keeps more than a control frame. */
export class FrameReader {
  readonly #events: FrameEvents;
  /** An incomplete frame header or control frame. */
  #partial: Buffer = Buffer.alloc(0);
  readonly #mask = Buffer.alloc(4);
  #maskAt = 0;
  /** How much of the current frame's data has not arrived yet. */
  #remainingBytes = 0;
  #isInMessage = false;

  constructor(events: FrameEvents) {
    this.#events = events;
  }

  /** Parses a chunk, and unmasks it in place. Returns false on a protocol violation. */
  push(chunk: Buffer): boolean {
    let bytes = this.#partial.length === 0 ? chunk : Buffer.concat([this.#partial, chunk]);
    while (bytes.length > 0) {
      const used = this.#remainingBytes > 0 ? this.#readData(bytes) : this.#readHead(bytes);
      if (used === null) return false;
      if (used === 0) break;
      bytes = bytes.subarray(used);
    }
    this.#partial = ownCopy(bytes);
    return true;
  }

  /** Returns the number of bytes consumed, or null on a protocol violation. */
  #readHead(bytes: Buffer): number | null {
    const [first = 0, second] = bytes;
    if (second === undefined) return 0;
    const [opcode, isFinal, size] = [first & 0x7f, first >= finalBit, second & 0x7f];
    const isControl = opcode >= opcodes.close;
    const isAllowed = isControl
      ? opcode <= opcodes.pong && isFinal && size < 126
      : opcode <= opcodes.binary && (opcode === opcodes.continuation) === this.#isInMessage;
    if (!isAllowed || second < maskBit) return null;
    const end = size < 126 ? 6 : size === 126 ? 8 : 14;
    if (bytes.length < (isControl ? end + size : end)) return 0;
    bytes.copy(this.#mask, 0, end - 4, end);
    this.#maskAt = 0;
    if (isControl) {
      this.#events.onControl(opcode, this.#unmask(bytes.subarray(end, end + size)));
      return end + size;
    }
    this.#remainingBytes =
      size < 126 ? size : size === 126 ? bytes.readUInt16BE(2) : Number(bytes.readBigUInt64BE(2));
    this.#isInMessage = !isFinal;
    this.#endMessage();
    return end;
  }

  #readData(bytes: Buffer): number {
    const part = bytes.subarray(0, this.#remainingBytes);
    this.#remainingBytes -= part.length;
    this.#events.onData(this.#unmask(part));
    this.#endMessage();
    return part.length;
  }

  #endMessage(): void {
    if (this.#remainingBytes === 0 && !this.#isInMessage) this.#events.onData(lineEnd);
  }

  #unmask(part: Buffer): Buffer {
    const [mask, from] = [this.#mask, this.#maskAt];
    for (let at = 0; at < part.length; at++) {
      part[at] = (part[at] as number) ^ (mask[(from + at) & 3] as number);
    }
    this.#maskAt = (from + part.length) & 3;
    return part;
  }
}
