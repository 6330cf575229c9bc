/** The file in which a node keeps what it knows about its cluster. docs/internals/log-on-disk.md describes it. */

import { messageOf } from '../common/message-of.ts';
import { crc32c } from '../storage/crc32c.ts';
import type { Disk } from '../storage/disk.ts';
import type { Damage } from '../storage/log-reading.ts';
import { StoreRefusal } from '../storage/refusal.ts';
import type { Pledge } from './founding.ts';
import type { ClusterRecord } from './record.ts';

export interface GuardState {
  readonly cluster: ClusterRecord | null;
  readonly pledge: Pledge | null;
  /** The node has asked to replace its previous incarnation, and is not back in its role yet. */
  readonly isRejoining: boolean;
}

export const stateFile = 'cluster.json';

const draft = `${stateFile}.tmp`;
const format = 1;

const blankState: GuardState = { cluster: null, pledge: null, isRejoining: false };

const checksumOf = (state: unknown): number => crc32c(Buffer.from(JSON.stringify([state])));

export const afterDamage: string = `Delete ${stateFile}: the other members have its contents. An only member gets new IDs`;

/** Reads the file, or says what is wrong with it. */
export async function examineState(disk: Disk): Promise<GuardState | Damage> {
  if (!(await disk.list()).includes(stateFile)) return blankState;
  const text = Buffer.from(await disk.read(stateFile)).toString();
  const damage = { problem: 'damaged', file: stateFile, offset: null } as const;
  let file: { readonly format?: number; readonly state?: GuardState; readonly checksum?: number };
  try {
    file = JSON.parse(text) ?? {};
  } catch {
    return { ...damage, what: 'it is not JSON' };
  }
  if ((file.format ?? 0) > format) {
    const what = `it is of format ${file.format}, and this version knows those up to ${format}`;
    return { ...damage, problem: 'newerFormat', what };
  }
  if (file.state !== undefined && file.checksum === checksumOf(file.state)) return file.state;
  return { ...damage, what: 'its checksum is wrong' };
}

/** @throws Error when the file is damaged, StoreRefusal when it has a newer format */
export async function readState(disk: Disk): Promise<GuardState> {
  const found = await examineState(disk);
  if (!('problem' in found)) return found;
  const where = `${disk.path}/${stateFile}`;
  if (found.problem === 'newerFormat')
    throw new StoreRefusal(found.problem, where, found.what, disk.path);
  throw new Error(`${where} is damaged: ${found.what}. ${afterDamage}`);
}

export async function writeState(disk: Disk, state: GuardState): Promise<void> {
  // A longer draft would keep its end.
  if ((await disk.list()).includes(draft)) await disk.remove(draft);
  const file = await disk.open(draft);
  try {
    const text = JSON.stringify({ format, state, checksum: checksumOf(state) });
    await file.write(Buffer.from(`${text}\n`), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(draft, stateFile);
  await disk.syncNames();
}

/** Saves states one after the other. */
export class StateSaver {
  /** The newest state on the disk. */
  saved: GuardState;
  readonly #disk: Disk;
  readonly #onDone: (failure: string | null) => void;
  #saving: Promise<void> | null = null;

  constructor(disk: Disk, saved: GuardState, onDone: (failure: string | null) => void) {
    this.#disk = disk;
    this.saved = saved;
    this.#onDone = onDone;
  }

  /** Does nothing while another state is being saved, or if nothing has changed. */
  save(state: GuardState): void {
    if (this.#saving !== null || JSON.stringify(state) === JSON.stringify(this.saved)) return;
    const done = (failure: string | null): void => {
      this.#saving = null;
      if (failure === null) this.saved = state;
      this.#onDone(failure);
    };
    this.#saving = writeState(this.#disk, state).then(
      () => done(null),
      (error) => done(messageOf(error)),
    );
  }

  async saveLast(state: GuardState): Promise<void> {
    await this.#saving;
    this.save(state);
    await this.#saving;
  }
}
