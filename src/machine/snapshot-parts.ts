/** Helpers that create, wrap and reassemble chunked snapshots. */

import type { Assembler, StateMachine } from './machine.ts';

/** Prepends `first` to the machine's snapshot. The state is captured now, and its chunks are produced lazily. */
export function snapshotPartsAfter(
  first: Uint8Array,
  machine: StateMachine<never, never, unknown, Uint8Array>,
): Iterable<Uint8Array> {
  return inOrder(first, machine.snapshotParts?.() ?? [machine.snapshot()]);
}

function* inOrder(first: Uint8Array, rest: Iterable<Uint8Array>): Iterable<Uint8Array> {
  yield first;
  yield* rest;
}

/** Produces the first chunk eagerly, because a generator captures the machine's state only when it first runs. */
export function begun<Part>(parts: Iterable<Part>): Iterable<Part> {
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
export function inOnePiece<Whole>(
  bytes: number,
  take: (whole: Uint8Array) => Whole,
): Assembler<Uint8Array, Whole> {
  let whole: Uint8Array = new Uint8Array(0);
  let length = 0;
  return {
    add(part) {
      if (part.length === bytes) whole = part;
      else {
        if (length === 0) whole = allocated(bytes);
        whole.set(part, length);
      }
      length += part.length;
    },
    finish: () => take(whole),
  };
}

/** Restores a machine from parts, even if it needs the whole snapshot at once. */
export function restoringOf(
  machine: Pick<StateMachine<never, never, unknown, Uint8Array>, 'restore' | 'restoreParts'>,
  bytes: number,
): Assembler<Uint8Array, void> {
  return machine.restoreParts?.(bytes) ?? inOnePiece(bytes, (whole) => machine.restore(whole));
}

/**
 * Reads a snapshot that consists of a header followed by a wrapped machine's snapshot, which may be much larger.
 *
 * @param bytes the total size of all chunks
 * @param parseHeader receives the bytes buffered so far. It returns null if the header is incomplete; otherwise the
 * remaining bytes, and the assembler for them and all later chunks
 */
export function afterBeginning(
  bytes: number,
  begin: (
    known: Uint8Array,
    isAll: boolean,
  ) => { readonly rest: Uint8Array; readonly taker: Assembler<Uint8Array, void> } | null,
): Assembler<Uint8Array, void> {
  let known: Uint8Array = new Uint8Array(0);
  let nextBytes = 0;
  let taker: Assembler<Uint8Array, void> | null = null;
  const tryToBegin = (isAll: boolean): void => {
    const begun = begin(known, isAll);
    if (begun === null) return;
    taker = begun.taker;
    if (begun.rest.length > 0) taker.add(begun.rest);
    known = new Uint8Array(0);
  };
  return {
    add(part) {
      if (taker !== null) return taker.add(part);
      known = known.length === 0 ? part : joined([known, part]);
      const isAll = known.length >= bytes;
      // Retry only when the buffer has doubled, so that all attempts together cost at most twice as much as the last.
      if (known.length < nextBytes && !isAll) return;
      nextBytes = 2 * known.length;
      tryToBegin(isAll);
    },
    finish() {
      if (taker === null) tryToBegin(true);
      taker?.finish();
    },
  };
}

function allocated(bytes: number): Uint8Array {
  try {
    return new Uint8Array(bytes);
  } catch (error) {
    const what =
      `a snapshot of ${bytes} bytes does not fit into memory in one piece: give the machine a ` +
      'restoreParts, and a format that decodes parts, such as bytesFormat';
    throw new RangeError(what, { cause: error });
  }
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((bytes, part) => bytes + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
