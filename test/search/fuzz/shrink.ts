/** Shrinks a failing input by removing parts of it for as long as it still fails. */

import { inspect } from 'node:util';

/** Limits on the number of candidates, and on the time spent shrinking. */
const maxAttempts = 2000;
const maxMs = 20_000;

/** Minimizes a failing input. `isFailing` says whether a smaller candidate still fails in the same way. */
export async function shrink<Input>(
  input: Input,
  isFailing: (candidate: Input) => Promise<boolean>,
): Promise<Input> {
  const endMs = performance.now() + maxMs;
  let attempts = 0;
  let small = input;
  for (let isSmaller = true; isSmaller;) {
    isSmaller = false;
    for (const candidate of shrinkCandidates(small)) {
      if (++attempts > maxAttempts || performance.now() > endMs) return small;
      if (!(await isFailing(candidate as Input))) continue;
      small = candidate as Input;
      isSmaller = true;
      break;
    }
  }
  return small;
}

/** Yields copies of a value with one part removed: large parts first, then smaller and nested ones. */
export function* shrinkCandidates(value: unknown): Generator<unknown> {
  if (typeof value === 'string') yield* withRangesRemoved(value.length, (a, b) => cut(value, a, b));
  else if (value instanceof Uint8Array) {
    yield* withRangesRemoved(value.length, (a, b) =>
      Buffer.concat([value.subarray(0, a), value.subarray(b)]),
    );
  } else if (Array.isArray(value)) {
    yield* withRangesRemoved(value.length, (a, b) => value.toSpliced(a, b - a));
    for (const [at, part] of value.entries()) {
      for (const less of shrinkCandidates(part)) yield value.with(at, less);
    }
  } else if (typeof value === 'object' && value !== null) {
    const members = Object.entries(value);
    yield* withRangesRemoved(members.length, (a, b) => asObject(members.toSpliced(a, b - a)));
    for (const [at, [name, part]] of members.entries()) {
      for (const less of shrinkCandidates(part)) yield asObject(members.with(at, [name, less]));
    }
  }
}

/** Yields the result of removing each range of `length` items: all of them, each half, each quarter and so on. */
function* withRangesRemoved(length: number, removeRange: (from: number, to: number) => unknown) {
  for (let size = length; size >= 1; size = Math.floor(size / 2)) {
    for (let from = 0; from < length; from += size) {
      yield removeRange(from, Math.min(length, from + size));
    }
  }
}

function cut(text: string, from: number, to: number): string {
  return text.slice(0, from) + text.slice(to);
}

/** Builds an object, and keeps a `__proto__` key as an own property. */
const asObject = (members: readonly (readonly [string, unknown])[]): unknown =>
  Object.fromEntries(members);

/** Formats an input for a failure report. Short inputs can be pasted into a test. */
export function describe(input: unknown): string {
  const text = inspect(readable(input), { depth: 30, maxArrayLength: 200, maxStringLength: 2000 });
  return text.length <= 6000 ? text : `${text.slice(0, 6000)}…`;
}

/** Converts byte arrays in a value to strings with one character per byte, for display. */
function readable(value: unknown): unknown {
  if (value instanceof Uint8Array) return { latin1: Buffer.from(value).toString('latin1') };
  if (Array.isArray(value)) return value.map(readable);
  if (typeof value !== 'object' || value === null) return value;
  return asObject(Object.entries(value).map(([name, part]) => [name, readable(part)]));
}
