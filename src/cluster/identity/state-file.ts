/** Reads and writes cluster.json, the identity guard's state. docs/internals/log-on-disk.md describes the format. */

import type { Disk } from '../../persistence/disk/disk.ts';
import { crc32c } from '../../persistence/integrity/crc32c.ts';
import type { ScrubStep } from '../../persistence/integrity/file-corruption.ts';
import { compareFile, replaceSmallFile } from '../../persistence/integrity/small-file.ts';
import type { Corruption } from '../../persistence/log/log-reading.ts';
import { readRequiredFile, StoreRefusal } from '../../persistence/refusal.ts';
import type { Pledge } from './bootstrap.ts';
import type { FormerRoles } from './former-roles.ts';
import type { ClusterRecord } from './record.ts';

export interface GuardState {
  readonly cluster: ClusterRecord | null;
  readonly pledge: Pledge | null;
  /** Whether the node has asked to rejoin after data loss, and has not regained its role as voter or learner yet. */
  readonly isRejoining: boolean;
  /** Absent until a leader has noted a role or an operator's membership change. */
  readonly formerRoles?: FormerRoles;
}

export const stateFile = 'cluster.json';

const tempFile = `${stateFile}.tmp`;
const format = 1;

export const emptyState: GuardState = { cluster: null, pledge: null, isRejoining: false };

const checksumOf = (state: unknown): number => crc32c(Buffer.from(JSON.stringify([state])));

/** Reads cluster.json. Returns the state, or a description of the problem if the file is invalid. */
export async function examineState(disk: Disk): Promise<GuardState | Corruption> {
  if (!(await disk.list()).includes(stateFile)) return emptyState;
  const text = Buffer.from(await readRequiredFile(disk, stateFile)).toString();
  const corruption = { problem: 'damaged', file: stateFile, offset: null } as const;
  let file: { readonly format?: number; readonly state?: GuardState; readonly checksum?: number };
  try {
    file = JSON.parse(text) ?? {};
  } catch {
    return { ...corruption, what: 'invalid JSON' };
  }
  const { format: fileFormat = 0, state, checksum } = file;
  const hasValidChecksum = state !== undefined && checksum === checksumOf(state);
  if (hasValidChecksum && fileFormat === format) return state;
  // Future formats must include the format version in the checksum. Otherwise a file in a newer format would have a
  // valid checksum here, and would be reported as corrupt.
  if (hasValidChecksum) return { ...corruption, what: 'its format version is corrupt' };
  if (!(fileFormat > format)) return { ...corruption, what: 'its checksum is wrong' };
  const what = `unsupported format ${fileFormat}: this version only supports formats up to ${format}`;
  return { ...corruption, problem: 'newerFormat', what };
}

/** @throws StoreRefusal when the file is corrupt, or has a newer format */
export async function readState(disk: Disk): Promise<GuardState> {
  const found = await examineState(disk);
  if (!('problem' in found)) return found;
  throw new StoreRefusal(found.problem, `${disk.path}/${stateFile}`, found.what, disk.path);
}

const encodeState = (state: GuardState): Buffer =>
  Buffer.from(`${JSON.stringify({ format, state, checksum: checksumOf(state) })}\n`);

export function writeState(disk: Disk, state: GuardState): Promise<void> {
  return replaceSmallFile(disk, stateFile, encodeState(state), tempFile);
}

/** Persists the guard's state, with at most one write in flight. */
export class StateSaver {
  /** The newest state on the disk. */
  saved: GuardState;
  readonly #disk: Disk;
  readonly #onDone: (failure: Error | null) => void;
  #saving: Promise<void> | null = null;
  /** Whether the file may differ from `saved`. */
  #isStale = false;

  constructor(disk: Disk, saved: GuardState, onDone: (failure: Error | null) => void) {
    this.#disk = disk;
    this.saved = saved;
    this.#onDone = onDone;
  }

  /** Starts to write the state to cluster.json, unless a write is already in flight or nothing has changed. */
  save(state: GuardState): void {
    if (this.#saving !== null) return;
    if (!this.#isStale && JSON.stringify(state) === JSON.stringify(this.saved)) return;
    this.#isStale = true;
    const done = (failure: Error | null): void => {
      this.#saving = null;
      this.#isStale = failure !== null;
      if (failure === null) this.saved = state;
      this.#onDone(failure);
    };
    this.#saving = writeState(this.#disk, state).then(() => done(null), done);
  }

  /** Verifies the file, and rewrites it if it is corrupt. */
  async scrub(): Promise<ScrubStep> {
    const { saved } = this;
    if (saved === emptyState) return { bytes: 0 };
    const expected = encodeState(saved);
    const bytes = expected.length;
    const repaired = await compareFile(this.#disk, stateFile, expected);
    // No repair is needed if the file is intact, or if a concurrent save replaces it anyway.
    if (repaired === null || this.#isStale || this.saved !== saved) return { bytes };
    this.#isStale = true;
    this.save(saved);
    await this.#saving;
    return { bytes, repaired };
  }

  async saveLast(state: GuardState): Promise<void> {
    await this.#saving;
    this.save(state);
    await this.#saving;
  }
}
