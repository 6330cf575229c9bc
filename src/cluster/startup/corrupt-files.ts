/**
 * Manages quarantined files. To self-heal, a node moves its corrupt files aside and gets a fresh copy from its peers.
 * Each such *healing* gets a folder, such as `damaged/2-2026-03-01T120000Z`, with the layout of the original directory.
 * The folder names also record how often and when the node has healed.
 */

import { basename, dirname, join } from 'node:path';
import { writeAndClose } from '../../persistence/disk/close-on-failure.ts';
import { type RepairApproval, stateFile, writeState } from '../identity/index.ts';
import { type Folders, realFolders } from './folders.ts';

/** The name of the subdirectory to which corrupt files are moved, within each of a node's directories. */
export const corruptFolder = 'damaged';

/** The maximum number of automatic recoveries from corruption per day. Beyond that, the disk must be replaced. */
export const maxRepairsPerDay = 3;

const dayMs = 24 * 3600_000;

/** The file in a quarantine folder that describes the corruption. Written last, it marks the folder as complete. */
const descriptionFile = 'damage.txt';

interface QuarantineFolder {
  readonly name: string;
  readonly number: number;
  readonly isRecent: boolean;
  readonly isFinished: boolean;
}

export class CorruptFiles {
  readonly #mainDirectory: string;
  readonly #directories: readonly string[];
  readonly #folders: Folders;

  /**
   * @param home the directory with the node's cluster.json
   * @param others the node's other directories, which may be on different file systems
   */
  constructor(home: string, others: readonly string[] = [], folders: Folders = realFolders) {
    this.#folders = folders;
    this.#mainDirectory = home;
    this.#directories = [home, ...others];
  }

  /** Lists the quarantine folders of past recoveries from corruption, oldest first. */
  async #listQuarantineFolders(): Promise<QuarantineFolder[]> {
    const repairs: QuarantineFolder[] = [];
    for (const name of await this.#folders.namesIn(join(this.#mainDirectory, corruptFolder))) {
      const [, number, day, ...time] = /^(\d+)-([\d-]{10})T(\d\d)(\d\d)(\d\d)Z$/.exec(name) ?? [];
      if (number === undefined) continue;
      // Use the absolute difference, because the timestamp is in the future if the clock has been set back.
      const ageMs = Math.abs(this.#folders.timeOfDayMs() - Date.parse(`${day}T${time.join(':')}Z`));
      const names = await this.#folders.namesIn(join(this.#mainDirectory, corruptFolder, name));
      const isFinished = names.includes(descriptionFile);
      repairs.push({ name, number: Number(number), isRecent: ageMs < dayMs, isFinished });
    }
    return repairs.sort((a, b) => a.number - b.number);
  }

  /** Whether the node may self-heal again: false if it has done so `maxRepairsPerDay` times in the last 24 hours. */
  async mayRepair(): Promise<boolean> {
    // Ignore read errors here. `quarantine` will hit the same error and report it.
    const repairs = await this.#listQuarantineFolders().catch(() => []);
    const recent = repairs.filter((it) => it.isRecent && it.isFinished);
    return recent.length < maxRepairsPerDay;
  }

  /**
   * Moves corrupt files into a quarantine folder, and writes a cluster.json that makes the node rejoin. Returns the
   * quarantine folder in the node's main directory. The caller must hold that directory's lock.
   *
   * If this is interrupted, the next startup detects the missing files, and the retry reuses the same quarantine
   * folder.
   *
   * @param paths the files or folders to move. store.json must come first, so that a partly moved log is never mistaken
   * for a complete one
   */
  async quarantine(
    paths: readonly string[],
    { corruption, cluster }: RepairApproval,
  ): Promise<string> {
    const last = (await this.#listQuarantineFolders()).at(-1);
    const time = new Date(this.#folders.timeOfDayMs()).toISOString().replace(/:|\.\d+/g, '');
    const name = last?.isFinished === false ? last.name : `${(last?.number ?? 0) + 1}-${time}`;
    const folder = join(this.#mainDirectory, corruptFolder, name);
    await this.#folders.create(folder);
    await this.#moveToQuarantine(join(this.#mainDirectory, stateFile), name);
    await writeState(this.#folders.disk(this.#mainDirectory), {
      cluster,
      pledge: null,
      isRejoining: true,
    });
    for (const path of paths) await this.#moveToQuarantine(path, name);
    await writeAndClose(
      this.#folders.disk(folder),
      descriptionFile,
      Buffer.from(`${corruption}\n`),
    );
    await this.#folders.disk(folder).syncNames();
    return folder;
  }

  /**
   * Deletes the files in all but the newest `kept` quarantine folders, and returns whether any were deleted. Call it
   * only while the cluster accepts the node as a member, which proves that a majority no longer needs these files.
   *
   * @param kept 1, or 0 if the disk is short of space
   */
  async deleteAllExcept(kept: 0 | 1): Promise<boolean> {
    const repairs = (await this.#listQuarantineFolders()).filter(({ isFinished }) => isFinished);
    let hasDeleted = false;
    for (const { name, isRecent } of repairs.slice(0, repairs.length - kept)) {
      for (const directory of this.#directories) {
        const folder = join(directory, corruptFolder, name);
        const files = (await this.#folders.namesIn(folder)).filter(
          (file) => file !== descriptionFile,
        );
        for (const file of files) await this.#folders.remove(join(folder, file));
        hasDeleted ||= files.length > 0;
        // Keep a recent quarantine folder and its damage.txt, because the folder still counts towards
        // `maxRepairsPerDay`.
        if (!isRecent || directory !== this.#mainDirectory) await this.#folders.remove(folder);
      }
    }
    return hasDeleted;
  }

  /** Moves a file into the quarantine folder, if the file exists. */
  async #moveToQuarantine(path: string, repair: string): Promise<void> {
    const [directory, file] = [dirname(path), basename(path)];
    if (!(await this.#folders.namesIn(directory)).includes(file)) return;
    const folder = join(directory, corruptFolder, repair);
    await this.#folders.create(folder);
    // Pick an unused name: after an interrupted quarantine, a restart may have recreated an already moved file.
    const taken = await this.#folders.namesIn(folder);
    let name = file;
    while (taken.includes(name)) name += '.later';
    await this.#folders.rename(path, join(folder, name));
    for (const changed of [folder, dirname(folder), directory])
      await this.#folders.disk(changed).syncNames();
  }
}
