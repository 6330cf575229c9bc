/** Helpers that create, wrap and reassemble chunked snapshots. */

import type { Assembler, StateMachine } from './machine.ts';

/** Prepends `first` to the machine's snapshot. The state is captured now, and its chunks are produced lazily. */
export function snapshotPartsAfter(
  first: Uint8Array,
  machine: StateMachine<never, never, unknown, Uint8Array>,
): Iterable<Uint8Array> {
  return prepend(first, machine.snapshotParts?.() ?? [machine.snapshot()]);
}

function* prepend(first: Uint8Array, rest: Iterable<Uint8Array>): Iterable<Uint8Array> {
  yield first;
  yield* rest;
}

/** Produces the first chunk eagerly, because a generator captures the machine's state only when it first runs. */
export function primeIterable<Part>(parts: Iterable<Part>): Iterable<Part> {
  const iterator = parts[Symbol.iterator]();
  const first = iterator.next();
  return (function* () {
    for (let next = first; next.done !== true; next = iterator.next()) yield next.value;
  })();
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
