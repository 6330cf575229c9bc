/** Helpers that create, wrap and reassemble chunked snapshots. */

import type { Assembler, StateMachine } from './machine.ts';

/** Prepends `first` to the machine's snapshot. The state is captured now, and its chunks are produced lazily. */
export function snapshotPartsAfter(
  first: Uint8Array,
  machine: StateMachine<never, never, unknown, Uint8Array>,
): OpenParts {
  return new OpenParts(machine.snapshotParts?.() ?? [machine.snapshot()], [first]);
}

/** Thrown by `OpenParts.next` after `return`, so that a truncated snapshot is never mistaken for a complete one. */
export class SnapshotAbortedError extends Error {}

/**
 * An iteration over the chunks of a snapshot. It starts at once, because a generator captures the machine's state only
 * when it first runs. The source may then hold a resource such as a cursor, so the owner must either read all chunks
 * or call `return`. Unlike a wrapping generator, this class forwards `return` even if no chunk has been read.
 */
export class OpenParts implements IterableIterator<Uint8Array> {
  readonly #source: Iterator<Uint8Array>;
  /** The chunks that have been produced, but not read. */
  readonly #buffered: Uint8Array[];
  #state: 'open' | 'exhausted' | 'aborted' = 'open';

  /** @param header chunks that precede those of `parts` */
  constructor(parts: Iterable<Uint8Array>, header: readonly Uint8Array[] = []) {
    this.#source = parts[Symbol.iterator]();
    const first = this.#pull();
    this.#buffered = first.done === true ? [...header] : [...header, first.value];
  }

  /** Whether the source has neither ended nor been closed. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Uint8Array> {
    if (this.#state === 'aborted') throw new SnapshotAbortedError('the snapshot was aborted');
    const value = this.#buffered.shift();
    return value === undefined ? this.#pull() : { done: false, value };
  }

  #pull(): IteratorResult<Uint8Array> {
    if (!this.isOpen) return { done: true, value: undefined };
    const next = this.#source.next();
    if (next.done === true) this.#state = 'exhausted';
    return next;
  }

  /** Closes the source if it is still open. Never throws. */
  return(): IteratorResult<Uint8Array> {
    const { isOpen } = this;
    this.#state = 'aborted';
    this.#buffered.length = 0;
    try {
      if (isOpen) this.#source.return?.();
    } catch {
      // As in `for...of`, a failed cleanup must not replace the error that has ended the iteration.
    }
    return { done: true, value: undefined };
  }
}

/**
 * Buffers all chunks in memory, for code that needs the complete snapshot.
 *
 * @param bytes the total size of all chunks
 */
export function bufferingAssembler<Whole>(
  bytes: number,
  take: (whole: Uint8Array) => Whole,
): Assembler<Uint8Array, Whole> {
  let whole: Uint8Array = new Uint8Array(0);
  let length = 0;
  return {
    add(part) {
      if (part.length === bytes) whole = part;
      else {
        if (length === 0) whole = allocateBuffer(bytes);
        whole.set(part, length);
      }
      length += part.length;
    },
    finish: () => take(whole),
  };
}

/** Returns an assembler that restores a state machine from chunks, buffering them if it lacks `restoreParts`. */
export function restoreAssembler(
  machine: Pick<StateMachine<never, never, unknown, Uint8Array>, 'restore' | 'restoreParts'>,
  bytes: number,
): Assembler<Uint8Array, void> {
  return (
    machine.restoreParts?.(bytes) ?? bufferingAssembler(bytes, (whole) => machine.restore(whole))
  );
}

/**
 * Reads a snapshot that consists of a header followed by a wrapped machine's snapshot, which may be much larger.
 *
 * @param bytes the total size of all chunks
 * @param parseHeader receives the bytes buffered so far. It returns null if the header is incomplete; otherwise the
 * remaining bytes, and the assembler for them and all later chunks
 */
export function headerAssembler(
  bytes: number,
  parseHeader: (
    buffered: Uint8Array,
    isComplete: boolean,
  ) => { readonly rest: Uint8Array; readonly assembler: Assembler<Uint8Array, void> } | null,
): Assembler<Uint8Array, void> {
  let buffered: Uint8Array = new Uint8Array(0);
  let nextBytes = 0;
  let assembler: Assembler<Uint8Array, void> | null = null;
  const tryParseHeader = (isComplete: boolean): void => {
    const header = parseHeader(buffered, isComplete);
    if (header === null) return;
    assembler = header.assembler;
    if (header.rest.length > 0) assembler.add(header.rest);
    buffered = new Uint8Array(0);
  };
  return {
    add(part) {
      if (assembler !== null) return assembler.add(part);
      buffered = buffered.length === 0 ? part : concatBytes([buffered, part]);
      const isComplete = buffered.length >= bytes;
      // Try to parse the header again only once the buffer has doubled, which keeps the total parsing cost linear.
      if (buffered.length < nextBytes && !isComplete) return;
      nextBytes = 2 * buffered.length;
      tryParseHeader(isComplete);
    },
    finish() {
      if (assembler === null) tryParseHeader(true);
      assembler?.finish();
    },
  };
}

function allocateBuffer(bytes: number): Uint8Array {
  try {
    return new Uint8Array(bytes);
  } catch (error) {
    const message =
      `a snapshot of ${bytes} bytes does not fit in a single buffer: implement restoreParts ` +
      'in the state machine, and use a format that decodes parts, such as bytesFormat';
    throw new RangeError(message, { cause: error });
  }
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((bytes, part) => bytes + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
