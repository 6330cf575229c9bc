/** The files of a node with a directory, including those of its machine, as a whole. */

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { messageOf } from '../common/message-of.ts';
import { type Consent, examineState } from '../identity/index.ts';
import type { HealableFiles, MachineFiles } from '../machine/machine.ts';
import { DamagedFiles, damagedFolder } from '../startup/damaged-files.ts';
import { damageText, type FileDamage } from '../storage/file-damage.ts';
import { identityFile } from '../storage/identity.ts';
import { type Disk, nodeDisk } from '../storage/index.ts';
import { segmentName, segmentNumbers } from '../storage/segment-file.ts';
import { isSnapshotFile } from '../storage/snapshot-file.ts';
import { type Company, lackOf, type Prospect, remedyOf } from './damage-remedies.ts';

export interface NodeDirectoryOptions {
  readonly disk: Disk;
  readonly machineFiles: MachineFiles | undefined;
  readonly mayRejoin: boolean;
}

export class NodeDirectory {
  readonly disk: Disk;
  /** Null if the machine has no files that the node can check. */
  readonly ofMachine: HealableFiles | null;
  readonly #options: NodeDirectoryOptions;
  /** Both are absolute, because the process may change its working directory. */
  readonly #home: string;
  readonly #others: readonly string[];
  readonly #damagedFiles: DamagedFiles;

  constructor(options: NodeDirectoryOptions) {
    this.#options = options;
    this.disk = options.disk;
    this.ofMachine = options.machineFiles?.healable ?? null;
    this.#home = resolve(this.disk.path);
    this.#others = this.ofMachine === null ? [] : [resolve(this.ofMachine.directory)];
    this.#damagedFiles = new DamagedFiles(this.#home, this.#others);
  }

  /** Like `prospect`, as far as that is known without the disk. */
  prospectAtOnce(company: Company): Prospect {
    const { machineFiles, mayRejoin } = this.#options;
    const lack = lackOf(company);
    if (lack !== null) return lack;
    // The others could not check such files before they consent.
    if (machineFiles !== undefined && this.ofMachine === null) return 'unsupported';
    return mayRejoin ? 'heals' : 'noOption';
  }

  async prospect(company: Company): Promise<Prospect> {
    const prospect = this.prospectAtOnce(company);
    if (prospect !== 'heals') return prospect;
    // If the folder cannot be read, `setAside` fails too, and says why.
    return (await this.#damagedFiles.mayHeal().catch(() => true)) ? prospect : 'tooOften';
  }

  /** Names the file, and says what follows. */
  describe(damage: FileDamage, prospect: Prospect): string {
    return `${damageText(damage)}. ${remedyOf(damage, prospect, this.disk.path)}`;
  }

  /** The folder with the old files, if an earlier process has set them aside and has not rejoined. Otherwise null. */
  async unfinishedHealing(): Promise<string | null> {
    const folder = join(this.#home, damagedFolder);
    if (!existsSync(folder)) return null;
    // The start says what is wrong with that file.
    const state = await examineState(this.disk).catch(() => null);
    return state !== null && 'isRejoining' in state && state.isRejoining ? folder : null;
  }

  /**
   * Returns the folder that has the files afterwards. Other files in the directories stay.
   *
   * @throws Error when the disk fails, or another process has taken a directory
   */
  async setAside(consent: Consent): Promise<string> {
    const disks = [this.#home, ...this.#others].map((path) => nodeDisk(path));
    try {
      for (const disk of disks) await disk.acquire();
      return await this.#damagedFiles.setAside(await this.#paths(), consent);
    } catch (error) {
      const what = `${consent.damage}. The files cannot be set aside: ${messageOf(error)}`;
      throw new Error(what, { cause: error });
    } finally {
      for (const disk of disks) await disk.release();
    }
  }

  async #paths(): Promise<string[]> {
    const names = await readdir(this.#home);
    const segments = segmentNumbers(names).map(segmentName);
    const ofLog = [identityFile, ...segments, ...names.filter(isSnapshotFile)];
    const paths = ofLog.map((name) => join(this.#home, name));
    for (const directory of this.#others) {
      const owned = (await readdir(directory)).filter((name) => this.ofMachine?.owns(name));
      paths.push(...owned.map((name) => join(directory, name)));
    }
    return paths;
  }

  /** Deletes the files of all healings but the last one. Call it only while the node is admitted. */
  async tidy(): Promise<void> {
    // If that fails, the next start tries again.
    await this.#damagedFiles.deleteBut(1).catch(() => {});
  }
}
