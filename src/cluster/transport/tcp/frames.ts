/**
 * The framing of the peer protocol:
 *
 * ```
 * length  4 bytes, big-endian: the size of kind and body
 * kind    1 byte, a letter
 * body    the rest
 * ```
 *
 * A connection carries messages in one direction. The dialer sends `hello`, and waits for `welcome`. It then sends any
 * number of `message` frames, and a periodic `ping`. The listener answers each ping with a `pong`, and sends additional
 * pongs while data arrives. To reject the dialer, it sends `rejection`: see rejection.ts.
 *
 * The body of `welcome` is a token. The dialer opens a second connection, the bulk lane, and sends `join` with that
 * token, followed by messages and pings.
 *
 * If the hello includes an identity handshake (see gate.ts), the listener sends its own in a `greeting` frame before
 * `welcome` or `rejection`, and both sides resend theirs after changes. A dialer that has received `welcome` sends
 * updates as `change` frames: see handshake-deltas.ts.
 *
 * For member discovery, a node sends `question` instead of `hello`. It receives `answer`, and the connection is closed.
 */

import type { Pong } from '../lane-meter.ts';

export type FrameKind =
  | 'hello'
  | 'join'
  | 'welcome'
  | 'rejection'
  | 'refused'
  | 'greeting'
  | 'change'
  | 'message'
  | 'ping'
  | 'pong'
  | 'question'
  | 'answer';

const letters: { readonly [K in FrameKind]: string } = {
  hello: 'H',
  join: 'J',
  welcome: 'W',
  rejection: 'X',
  refused: 'R',
  greeting: 'C',
  change: 'D',
  message: 'M',
  ping: 'P',
  pong: 'O',
  question: 'Q',
  answer: 'A',
};

const kindOf = new Map(
  (Object.keys(letters) as FrameKind[]).map((kind) => [letters[kind].charCodeAt(0), kind]),
);

const lengthBytes = 4;

/** The initial buffer size for a large frame that spans several chunks. */
const initialBufferBytes = 1024 * 1024;

export const headerBytes: number = lengthBytes + 1;

/** The maximum body size. The length must fit into the header, and the body must fit into a string. */
export const maxFrameBytes: number = 256 * 1024 * 1024;

/** The header of a frame. */
export function frameHeader(kind: FrameKind, bodyBytes: number): Uint8Array {
  const header = Buffer.alloc(headerBytes);
  writeHeader(header, 0, kind, bodyBytes);
  return header;
}

function writeHeader(bytes: Buffer, at: number, kind: FrameKind, bodyBytes: number): void {
  bytes.writeUInt32BE(bodyBytes + 1, at);
  bytes[at + lengthBytes] = letters[kind].charCodeAt(0);
}

/** Encodes one frame per body into a single buffer. */
export function frames(kind: FrameKind, bodies: readonly Uint8Array[]): Buffer {
  const total = bodies.reduce((sum, { length }) => sum + headerBytes + length, 0);
  const bytes = Buffer.allocUnsafe(total);
  let at = 0;
  for (const body of bodies) {
    writeHeader(bytes, at, kind, body.length);
    bytes.set(body, at + headerBytes);
    at += headerBytes + body.length;
  }
  return bytes;
}

export function frame(kind: FrameKind, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  return frames(kind, [body]);
}

/** A pong contains the received byte count (8 bytes, big-endian), then a byte that is 1 if a message arrives slowly. */
const countBytes = 8;

export function pongFrame({ receivedBytes, isSlow }: Pong): Uint8Array {
  const body = Buffer.alloc(countBytes + 1);
  body.writeBigUInt64BE(BigInt(receivedBytes));
  body[countBytes] = isSlow ? 1 : 0;
  return frame('pong', body);
}

/** Parses the body of a pong frame. @throws FrameError when it is truncated */
export function parsePong(body: Uint8Array): Pong {
  if (body.length <= countBytes) throw new FrameError('truncated pong frame');
  const receivedBytes = Number(Buffer.from(body).readBigUInt64BE());
  return { receivedBytes, isSlow: body[countBytes] === 1 };
}

/** Thrown when the peer violates the framing protocol. The connection is unusable afterwards. */
export class FrameError extends Error {
  override readonly name: string = 'FrameError';
}

export interface Frame {
  readonly kind: FrameKind;
  readonly body: Uint8Array;
}

/** Assembles frames from chunks of any size. */
export class FrameReader {
  /** The maximum body size. A larger frame is rejected as soon as its header has been read. */
  maxBodyBytes: number;
  /** The incomplete frame. The buffer grows as data arrives, because the declared length cannot be trusted. */
  #partial: Buffer = Buffer.alloc(0);
  #bytes = 0;
  /** The total size of the incomplete frame, or `headerBytes` until its header has been read. */
  #frameBytes = headerBytes;

  constructor(maxBodyBytes: number) {
    this.maxBodyBytes = maxBodyBytes;
  }

  /** Whether a frame has begun, and is not complete. */
  get isUnfinished(): boolean {
    return this.#bytes > 0;
  }

  /**
   * Adds a chunk, and calls `onFrame` for each frame that is now complete. A frame that lies wholly within the chunk is
   * not copied.
   *
   * @throws FrameError when the data is not a valid frame, or too long
   */
  push(chunk: Buffer, onFrame: (frame: Frame) => void): void {
    const end = chunk.length;
    for (let at = 0; at < end;) {
      const remaining = end - at;
      const length = this.#bytes > 0 || remaining < headerBytes ? null : this.#lengthOf(chunk, at);
      if (length !== null && length <= remaining) {
        at += length;
        onFrame(frameIn(chunk, at - length, at));
      } else {
        at += this.#add(chunk.subarray(at));
        if (this.#bytes === headerBytes) this.#frameBytes = this.#lengthOf(this.#partial, 0);
        if (this.#bytes === this.#frameBytes) onFrame(this.#finish());
      }
    }
  }

  /** Appends data to the incomplete frame, and returns the number of bytes consumed. */
  #add(data: Buffer): number {
    const added = Math.min(data.length, this.#frameBytes - this.#bytes);
    const needed = this.#bytes + added;
    if (needed > this.#partial.length) {
      const bytes = Math.min(this.#frameBytes, Math.max(2 * needed, initialBufferBytes));
      const larger = Buffer.allocUnsafeSlow(bytes);
      this.#partial.copy(larger, 0, 0, this.#bytes);
      this.#partial = larger;
    }
    data.copy(this.#partial, this.#bytes, 0, added);
    this.#bytes = needed;
    return added;
  }

  #finish(): Frame {
    const whole = frameIn(this.#partial, 0, this.#bytes);
    this.#partial = Buffer.alloc(0);
    this.#bytes = 0;
    this.#frameBytes = headerBytes;
    return whole;
  }

  /** The length of the frame that begins with this header. */
  #lengthOf(bytes: Buffer, at: number): number {
    const bodyBytes = bytes.readUInt32BE(at) - 1;
    if (!kindOf.has(bytes[at + lengthBytes] ?? 0) || bodyBytes < 0) {
      throw new FrameError('invalid frame header');
    }
    if (bodyBytes > this.maxBodyBytes) {
      throw new FrameError(
        `a frame of ${bodyBytes} bytes exceeds the limit of ${this.maxBodyBytes}`,
      );
    }
    return headerBytes + bodyBytes;
  }
}

function frameIn(bytes: Buffer, start: number, end: number): Frame {
  const kind = kindOf.get(bytes[start + lengthBytes] ?? 0) as FrameKind;
  return { kind, body: bytes.subarray(start + headerBytes, end) };
}
