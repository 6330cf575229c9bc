/**
 * The layout of a snapshot that includes state machine files. `manifest` is opaque here: see `MachineFiles`.
 *
 *     in the store     state | manifest | u32 length of the manifest | "rwfiles1"
 *     between nodes    "rwfiles1" | u32 length of the stored data | the stored data | files
 *
 * Integers are little-endian. The files are concatenated in manifest order.
 */

import type { OpenSnapshot } from '../../persistence/log-store.ts';

const magic = Uint8Array.from('rwfiles1', (character) => character.charCodeAt(0));
export const headerBytes: number = magic.length + 4;
const trailerBytes = headerBytes;

/** Encodes the trailer that follows the machine's state in the store. */
export function trailerOf(manifest: Uint8Array): Uint8Array {
  const trailer = new Uint8Array(manifest.length + trailerBytes);
  trailer.set(manifest);
  new DataView(trailer.buffer).setUint32(manifest.length, manifest.length, true);
  trailer.set(magic, manifest.length + 4);
  return trailer;
}

export interface StoredParts {
  readonly stateBytes: number;
  /** Null when the snapshot has no files. */
  readonly manifest: Uint8Array | null;
}

/** Returns the size of the state in a stored snapshot, and the snapshot's file manifest if it has one. */
export async function partsOf(
  snapshot: Pick<OpenSnapshot, 'bytes' | 'read'>,
): Promise<StoredParts> {
  const { bytes } = snapshot;
  const withoutManifest = { stateBytes: bytes, manifest: null };
  if (bytes < trailerBytes) return withoutManifest;
  const trailer = await snapshot.read(bytes - trailerBytes, trailerBytes);
  if (!hasMagic(trailer, 4)) return withoutManifest;
  const stateBytes = bytes - trailerBytes - uint32At(trailer, 0);
  if (stateBytes < 0) return withoutManifest;
  return { stateBytes, manifest: await snapshot.read(stateBytes, uint32At(trailer, 0)) };
}

/** Encodes the header that is sent before a snapshot with files. */
export function headerOf(dataBytes: number): Uint8Array {
  const header = new Uint8Array(headerBytes);
  header.set(magic);
  new DataView(header.buffer).setUint32(magic.length, dataBytes, true);
  return header;
}

/** Reads the data length from a header. Returns null if there is no header, as in a snapshot without files. */
export const dataBytesIn = (header: Uint8Array): number | null =>
  header.length >= headerBytes && hasMagic(header, 0) ? uint32At(header, magic.length) : null;

const hasMagic = (bytes: Uint8Array, at: number): boolean =>
  magic.every((byte, offset) => bytes[at + offset] === byte);

const uint32At = (bytes: Uint8Array, at: number): number =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(at, true);
