/**
 * The format of a node's snapshots. They start with the machine registry: a magic string, a four-byte length, and the
 * registry as JSON. The machine's own snapshot follows. An empty registry is omitted, as in 0.1.0.
 */

import { emptyLedger, type Ledger } from './ledger.ts';

/** Ends with the version of this format. Snapshots without a registry begin with "sessions". */
const mark = Buffer.from('ledger1');

export interface LedgerSnapshot {
  /** The version of the machine that has written the snapshot; 0 for none. */
  readonly version: number;
  readonly ledger: Ledger;
}

/** Encodes the prefix that precedes the machine's own snapshot. */
export function encodeLedger({ version, ledger }: LedgerSnapshot): Uint8Array {
  const { versions, usedVersion, isNew, comparison } = ledger;
  if (version === 0 && versions.size === 0 && comparison === null) return new Uint8Array(0);
  const compared = comparison && { ...comparison, states: [...comparison.states] };
  const fields = { version, versions: [...versions], usedVersion, isNew, comparison: compared };
  const text = Buffer.from(JSON.stringify(fields));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(text.length);
  return Buffer.concat([mark, length, text]);
}

/** Whether these first bytes of a snapshot contain the whole registry, or show that there is none. */
export function hasLedger(data: Uint8Array): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const start = mark.length + 4;
  if (bytes.length < start) return false;
  if (!bytes.subarray(0, mark.length).equals(mark)) return true;
  return bytes.length >= start + bytes.readUInt32BE(mark.length);
}

/** @throws Error when the registry is incomplete */
export function decodeLedger(data: Uint8Array): LedgerSnapshot & { readonly machine: Uint8Array } {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (!bytes.subarray(0, mark.length).equals(mark)) {
    return { version: 0, ledger: { ...emptyLedger, isNew: false }, machine: data };
  }
  const start = mark.length + 4;
  const end = start + bytes.readUInt32BE(mark.length);
  // Snapshots of 0.5.0 and older lack `isNew`.
  const {
    version,
    versions,
    usedVersion,
    isNew = false,
    comparison,
  } = JSON.parse(bytes.subarray(start, end).toString());
  const compared = comparison && { ...comparison, states: new Map(comparison.states) };
  const ledger = {
    versions: new Map<string, number>(versions),
    usedVersion,
    isNew,
    comparison: compared,
  };
  return { version, ledger, machine: data.subarray(end) };
}
