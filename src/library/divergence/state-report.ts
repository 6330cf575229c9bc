/**
 * A node's report on its snapshot at a checkpoint.
 *
 * Correct nodes may have different snapshots, such as with a local time that is only displayed. So different values are
 * evidence only if a majority agrees on the reference, and something shows that the program should reproduce it.
 */

import { createHash } from 'node:crypto';
import { withoutIdentitySuffix } from '../../machine/object-identity.ts';
import type { Format } from '../formats.ts';
import type { Evidence } from './checkpoint.ts';
import { type Digest, isExtendedBy, totalName } from './digest.ts';
import { type Fingerprint, summaryOf } from './fingerprint.ts';

/** The field names are stored in logs and snapshots. */
export interface StateReport {
  /** The version of the node's machine; 0 for none. */
  readonly version: number;
  /** The hash of the encoded sessions and snapshot. */
  readonly hash: string;
  /** Null if the snapshot has no readable values, or was not decoded. */
  readonly state: Fingerprint | null;
  /** The same values by property. Also null in the logs of 0.8.0 and earlier. */
  readonly digest: Digest | null;
  /** See `Summary.shape`. Null whenever `digest` is. */
  readonly shape: number | null;
  /** The number of properties in all command results since the previous checkpoint of the states; null if unknown. */
  readonly resultProperties: number | null;
  /** Whether the values may differ from those of other nodes without a bug: see `RestoreCheck.mayDiffer`. */
  readonly isRestored: boolean;
  /** Set in the logs of 0.6.0 and 0.7.0, which have no checkpoints of results. */
  readonly predatesResults?: true;
}

export const stateEvidence: Evidence<StateReport> = {
  subject: 'snapshot values',
  agree: (a, b) => a.version === b.version && hasSameValues(a, b),
  refutes(reference, report, voterCount) {
    const exact = reference.filter(({ isRestored }) => !isRestored);
    if (2 * reference.length <= voterCount || exact.length === 0 || report.isRestored) return false;
    return exact.every((other) => isRefutedBy(other, report, exact.length === voterCount));
  },
  differ: (a, b) => a.version === b.version && a.hash !== b.hash,
  hashOf: ({ hash }) => hash,
};

export function hasSameValues(a: StateReport, b: StateReport): boolean {
  return a.hash === b.hash || (a.state !== null && `${a.state}` === `${b.state}`);
}

function isRefutedBy(reference: StateReport, report: StateReport, isUnanimous: boolean): boolean {
  if (!reference.state || !report.state || reference.state[1] === report.state[1]) return false;
  const hasSameNames = reference.state[0] === report.state[0];
  // A new version may have another format, but `restore` could not recognize one with the same shape.
  if (reference.version !== report.version)
    return isUnanimous && hasSameNames && reference.shape === report.shape;
  // `machineVersion` promises that both nodes run the same code.
  if (report.version > 0) return true;
  // Otherwise one of them may run a later program, with other properties.
  if (!reference.digest || !report.digest)
    return isUnanimous && hasSameNames && reference.predatesResults === true;
  // If it has added properties to its results, it must have all values of the other's state.
  const added =
    (report.resultProperties ?? Number.NaN) - (reference.resultProperties ?? Number.NaN);
  if (added > 0 && !isExtendedBy(reference.digest, report.digest)) return true;
  if (added < 0 && !isExtendedBy(report.digest, reference.digest)) return true;
  return isUnanimous && hasChangedField(reference.digest, report.digest, hasSameNames);
}

/** Whether a property occurs equally often in both digests, but with other values. */
function hasChangedField(a: Digest, b: Digest, hasSameNames: boolean): boolean {
  const fields = a.filter(([name]) => hasSameNames || name !== totalName);
  return fields.some(([name, count, hash]) =>
    b.some((other) => other[0] === name && other[1] === count && other[2] !== hash),
  );
}

/** The maximum size of a state that is hashed. Hashing a larger state would block the node for too long. */
export const maxComparedBytes: number = 4 * 1024 * 1024;

/** Copies the parts of a snapshot, because their source may reuse its buffer. @throws Error above `maxComparedBytes` */
export function comparedParts(source: Iterable<Uint8Array>): Uint8Array[] {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for (const part of source) {
    bytes += part.length;
    if (bytes > maxComparedBytes) throw new Error('the state is larger than 4 MiB');
    parts.push(Buffer.from(part));
  }
  return parts;
}

/**
 * @param parts the sessions, and then the snapshot of the user's machine
 * @param format decodes the snapshot; null to hash only its bytes
 */
export function hashState(
  parts: readonly Uint8Array[],
  format: Format<unknown> | null,
): Pick<StateReport, 'hash' | 'state' | 'digest' | 'shape'> {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(withoutIdentitySuffix(part));
  const summary = format && summaryOf(format.decode(Buffer.concat(parts.slice(1))));
  return {
    hash: hash.digest('hex').slice(0, 16),
    state: summary?.fingerprint ?? null,
    digest: summary?.digest ?? null,
    shape: summary?.shape ?? null,
  };
}
