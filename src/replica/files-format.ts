/**
 * The layout of a snapshot that includes state machine files. `manifest` is opaque here: see `MachineFiles`.
 *
 *     in the store     state | manifest | u32 length of the manifest | "rwfiles1"
 *     between nodes    "rwfiles1" | u32 length of the stored data | the stored data | files
 *
 * Integers are little-endian. The files are concatenated in manifest order.
 */

import type { OpenSnapshot } from '../persistence/log-store.ts';

const mark = Uint8Array.from('rwfiles1', (character) => character.charCodeAt(0));
export const headBytes: number = mark.length + 4;
const tailBytes = headBytes;

/** Encodes the trailer that follows the machine's state in the store. */
export function tailOf(manifest: Uint8Array): Uint8Array {
  const tail = new Uint8Array(manifest.length + tailBytes);
  tail.set(manifest);
  new DataView(tail.buffer).setUint32(manifest.length, manifest.length, true);
  tail.set(mark, manifest.length + 4);
  return tail;
}

export interface StoredParts {
  readonly stateBytes: number;
  /** Null when the snapshot has no files. */
  readonly manifest: Uint8Array | null;
}

/** Finds the manifest in a stored snapshot. */
export async function partsOf(
  snapshot: Pick<OpenSnapshot, 'bytes' | 'read'>,
): Promise<StoredParts> {
  const { bytes } = snapshot;
  const none = { stateBytes: bytes, manifest: null };
  if (bytes < tailBytes) return none;
  const tail = await snapshot.read(bytes - tailBytes, tailBytes);
  if (!hasMark(tail, 4)) return none;
  const stateBytes = bytes - tailBytes - numberAt(tail, 0);
  if (stateBytes < 0) return none;
  return { stateBytes, manifest: await snapshot.read(stateBytes, numberAt(tail, 0)) };
}

/** Encodes the header that is sent before a snapshot with files. */
export function headOf(dataBytes: number): Uint8Array {
  const head = new Uint8Array(headBytes);
  head.set(mark);
  new DataView(head.buffer).setUint32(mark.length, dataBytes, true);
  return head;
}

/** Reads the data length from a header. Returns null if there is no header, as in a snapshot without files. */
export const dataBytesIn = (head: Uint8Array): number | null =>
  head.length >= headBytes && hasMark(head, 0) ? numberAt(head, mark.length) : null;

const hasMark = (bytes: Uint8Array, at: number): boolean =>
  mark.every((byte, place) => bytes[at + place] === byte);

const numberAt = (bytes: Uint8Array, at: number): number =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(at, true);
