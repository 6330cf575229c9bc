/** All files of a node, including those of its machine. */

import { join, resolve } from 'node:path';
import { messageOf } from '../common/message-of.ts';
import { examineState, type RepairApproval } from '../identity/index.ts';
import type { HealableFiles, MachineFiles } from '../machine/machine.ts';
import { identityFile } from '../persistence/identity.ts';
import type { Disk } from '../persistence/index.ts';
import { segmentName, segmentNumbers } from '../persistence/segment-file.ts';
import { isSnapshotFile } from '../persistence/snapshot-file.ts';
import { DamagedFiles, damagedFolder } from '../startup/damaged-files.ts';
import type { Folders } from '../startup/folders.ts';

export class NodeDirectory {
  readonly disk: Disk;
  /** The state machine's own files; null if it has none that the node can check for corruption. */
  readonly ofMachine: HealableFiles | null;
  /** Whether self-healing is possible. False if the state machine has files that the node cannot verify and reopen. */
  readonly isHealable: boolean;
  readonly damagedFiles: DamagedFiles;
  /** The paths are absolute, because the process may change its working directory. */
  readonly #home: string;
  readonly #others: readonly string[];
  readonly #folders: Folders;

  constructor(folders: Folders, disk: Disk, machineFiles: MachineFiles | undefined) {
    this.#folders = folders;
    this.disk = disk;
    this.ofMachine = machineFiles?.healable ?? null;
    this.isHealable = machineFiles === undefined || this.ofMachine !== null;
    this.#home = resolve(this.disk.path);
    this.#others = this.ofMachine === null ? [] : [resolve(this.ofMachine.directory)];
    this.damagedFiles = new DamagedFiles(this.#home, this.#others, folders);
  }

  /** Whether a file is in a directory of this node. */
  has(path: string): boolean {
    return [this.#home, ...this.#others].includes(resolve(path, '..'));
  }

  /** Returns the quarantine folder if an earlier process quarantined its files but did not rejoin; otherwise null. */
  async unfinishedHealing(): Promise<string | null> {
    const folder = join(this.#home, damagedFolder);
    // Ignore errors here, because startup reports them.
    const healings = await this.#folders.namesIn(folder).catch(() => []);
    if (healings.length === 0) return null;
    const state = await examineState(this.disk).catch(() => null);
    return state !== null && 'isRejoining' in state && state.isRejoining ? folder : null;
  }

  /**
   * Moves the node's files into a quarantine folder, and returns its path. Other files in the directories stay.
   *
   * @throws Error when the disk fails, or another process has locked a directory
   */
  async quarantine(approval: RepairApproval): Promise<string> {
    const disks = [this.#home, ...this.#others].map((path) => this.#folders.disk(path));
    try {
      for (const disk of disks) await disk.acquire();
      return await this.damagedFiles.quarantine(await this.#paths(), approval);
    } catch (error) {
      const what = `${approval.damage}. The files cannot be quarantined: ${messageOf(error)}`;
      throw new Error(what, { cause: error });
    } finally {
      for (const disk of disks) await disk.release();
    }
  }

  async #paths(): Promise<string[]> {
    const names = await this.#folders.namesIn(this.#home);
    const segments = segmentNumbers(names).map(segmentName);
    const ofLog = [identityFile, ...segments, ...names.filter(isSnapshotFile)];
    const paths = ofLog.map((name) => join(this.#home, name));
    for (const directory of this.#others) {
      const owned = (await this.#folders.namesIn(directory)).filter((name) =>
        this.ofMachine?.owns(name),
      );
      paths.push(...owned.map((name) => join(directory, name)));
    }
    return paths;
  }
}
