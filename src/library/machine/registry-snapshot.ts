/**
 * The format of a node's snapshots. They start with the machine registry: a magic string, a four-byte length, and the
 * registry as JSON. The machine's own snapshot follows. Snapshots of early releases may lack the registry.
 */

import type { SavedChecks } from '../divergence/machine-checks.ts';
import { emptyRegistry, type MachineRegistry } from './machine-registry.ts';

/** The magic string, whose last digit is the format version. Snapshots without a registry begin with "sessions". */
const magic = Buffer.from('ledger1');

export interface RegistrySnapshot {
  /** The version of the machine that has written the snapshot; 0 for none. */
  readonly version: number;
  readonly registry: MachineRegistry;
  /** Unlike the registry, these differ between nodes if one has diverged. */
  readonly checks: SavedChecks;
}

/** Encodes the prefix that precedes the machine's own snapshot. */
export function encodeRegistry({ version, registry, checks }: RegistrySnapshot): Uint8Array {
  // A node that runs 0.8.0 requires `comparison`.
  const fields = {
    version,
    ...registry,
    versions: [...registry.versions],
    comparison: null,
    checks,
  };
  const text = Buffer.from(JSON.stringify(fields));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(text.length);
  return Buffer.concat([magic, length, text]);
}

/** Whether these first bytes of a snapshot contain the whole registry, or show that there is none. */
export function hasCompleteRegistry(data: Uint8Array): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const start = magic.length + 4;
  if (bytes.length < start) return false;
  if (!bytes.subarray(0, magic.length).equals(magic)) return true;
  return bytes.length >= start + bytes.readUInt32BE(magic.length);
}

/** @throws Error when the registry is incomplete */
export function decodeRegistry(
  data: Uint8Array,
): RegistrySnapshot & { readonly machine: Uint8Array } {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (!bytes.subarray(0, magic.length).equals(magic)) {
    return { version: 0, registry: { ...emptyRegistry, isNew: false }, checks: {}, machine: data };
  }
  const start = magic.length + 4;
  const end = start + bytes.readUInt32BE(magic.length);
  // Snapshots written by raftwright 0.5.0 and older lack `isNew`, and those of 0.7.0 and older lack `checks`.
  const {
    version,
    versions,
    usedVersion,
    isNew = false,
    checks = {},
  } = JSON.parse(bytes.subarray(start, end).toString());
  const registry = { versions: new Map<string, number>(versions), usedVersion, isNew };
  return { version, registry, checks, machine: data.subarray(end) };
}
