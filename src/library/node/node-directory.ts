/** All files of a node, including those of its machine. */

import { join, resolve } from 'node:path';
import {
  examineState,
  type GuardState,
  type RepairApproval,
} from '../../cluster/identity/index.ts';
import { CorruptFiles, corruptFolder } from '../../cluster/startup/corrupt-files.ts';
import type { Folders } from '../../cluster/startup/folders.ts';
import { messageOf } from '../../common/message-of.ts';
import type { HealableFiles, MachineFiles } from '../../machine/machine.ts';
import { identityFile } from '../../persistence/identity.ts';
import type { Disk } from '../../persistence/index.ts';
import { segmentName, segmentNumbers } from '../../persistence/log/segment-file.ts';
import { isSnapshotFile } from '../../persistence/snapshots/snapshot-file.ts';

export class NodeDirectory {
  readonly disk: Disk;
  /** The state machine's own files; null if it has none that the node can check for corruption. */
  readonly repairableFiles: HealableFiles | null;
  /** Whether self-healing is possible. False if the state machine has files that the node cannot verify and reopen. */
  readonly isRepairable: boolean;
  readonly corruptFiles: CorruptFiles;
  /** The paths are absolute, because the process may change its working directory. */
  readonly #mainDirectory: string;
  readonly #otherDirectories: readonly string[];
  readonly #folders: Folders;

  constructor(folders: Folders, disk: Disk, machineFiles: MachineFiles | undefined) {
    this.#folders = folders;
    this.disk = disk;
    this.repairableFiles = machineFiles?.healable ?? null;
    this.isRepairable = machineFiles === undefined || this.repairableFiles !== null;
    this.#mainDirectory = resolve(this.disk.path);
    this.#otherDirectories =
      this.repairableFiles === null ? [] : [resolve(this.repairableFiles.directory)];
    this.corruptFiles = new CorruptFiles(this.#mainDirectory, this.#otherDirectories, folders);
  }

  /** Whether a file is in a directory of this node. */
  has(path: string): boolean {
    return [this.#mainDirectory, ...this.#otherDirectories].includes(resolve(path, '..'));
  }

  /** Returns the quarantine folder if an earlier process quarantined its files but did not rejoin; otherwise null. */
  async unfinishedRepair(): Promise<string | null> {
    const folder = join(this.#mainDirectory, corruptFolder);
    // Ignore errors here, because startup reports them.
    const repairs = await this.#folders.namesIn(folder).catch(() => []);
    if (repairs.length === 0) return null;
    return (await this.guardState())?.isRejoining ? folder : null;
  }

  /** The contents of cluster.json; null if it cannot be read, which startup reports. */
  async guardState(): Promise<GuardState | null> {
    const state = await examineState(this.disk).catch(() => null);
    return state === null || 'problem' in state ? null : state;
  }

  /**
   * Moves the node's files into a quarantine folder, and returns its path. Other files in the directories stay.
   *
   * @throws Error when the disk fails, or another process has locked a directory
   */
  async quarantine(approval: RepairApproval): Promise<string> {
    const disks = [this.#mainDirectory, ...this.#otherDirectories].map((path) =>
      this.#folders.disk(path),
    );
    try {
      for (const disk of disks) await disk.acquire();
      return await this.corruptFiles.quarantine(await this.#paths(), approval);
    } catch (error) {
      const what = `${approval.corruption}. The files cannot be quarantined: ${messageOf(error)}`;
      throw new Error(what, { cause: error });
    } finally {
      for (const disk of disks) await disk.release();
    }
  }

  async #paths(): Promise<string[]> {
    const names = await this.#folders.namesIn(this.#mainDirectory);
    const segments = segmentNumbers(names).map(segmentName);
    const logFiles = [identityFile, ...segments, ...names.filter(isSnapshotFile)];
    const paths = logFiles.map((name) => join(this.#mainDirectory, name));
    for (const directory of this.#otherDirectories) {
      const owned = (await this.#folders.namesIn(directory)).filter((name) =>
        this.repairableFiles?.owns(name),
      );
      paths.push(...owned.map((name) => join(directory, name)));
    }
    return paths;
  }
}
