/**
 * The corrupt files that a node has quarantined for self-healing. Each healing gets a folder, such as
 * `damaged/2-2026-03-01T120000Z`, with the layout of the original directory. The folder names also record how often the
 * node has healed.
 */

import { basename, dirname, join } from 'node:path';
import { type RepairApproval, stateFile, writeState } from '../identity/index.ts';
import { writeAndClose } from '../persistence/closing.ts';
import { type Folders, realFolders } from './folders.ts';

/** The folder for damaged files, in each directory of a node. */
export const damagedFolder = 'damaged';

/** The limit on self-healing per day. A disk that corrupts data more often must be replaced. */
export const healingsPerDay = 3;

const dayMs = 24 * 3600_000;

/** The file that describes the corruption. It is written last, so a folder without it is unfinished. */
const noteFile = 'damage.txt';

interface Healing {
  readonly name: string;
  readonly number: number;
  readonly isRecent: boolean;
  readonly isFinished: boolean;
}

export class DamagedFiles {
  readonly #home: string;
  readonly #directories: readonly string[];
  readonly #folders: Folders;

  /**
   * @param home the directory with the node's cluster.json
   * @param others more directories with files of the node. They may be on other file systems
   */
  constructor(home: string, others: readonly string[] = [], folders: Folders = realFolders) {
    this.#folders = folders;
    this.#home = home;
    this.#directories = [home, ...others];
  }

  /** Lists past healings, oldest first. */
  async #healings(): Promise<Healing[]> {
    const healings: Healing[] = [];
    for (const name of await this.#folders.namesIn(join(this.#home, damagedFolder))) {
      const [, number, day, ...time] = /^(\d+)-([\d-]{10})T(\d\d)(\d\d)(\d\d)Z$/.exec(name) ?? [];
      if (number === undefined) continue;
      // The clock may have been set back.
      const ageMs = Math.abs(this.#folders.timeOfDayMs() - Date.parse(`${day}T${time.join(':')}Z`));
      const names = await this.#folders.namesIn(join(this.#home, damagedFolder, name));
      const isFinished = names.includes(noteFile);
      healings.push({ name, number: Number(number), isRecent: ageMs < dayMs, isFinished });
    }
    return healings.sort((a, b) => a.number - b.number);
  }

  /** False after `healingsPerDay` healings within 24 hours. */
  async mayHeal(): Promise<boolean> {
    // If the folder cannot be read, `setAside` fails too, and says why.
    const healings = await this.#healings().catch(() => []);
    const recent = healings.filter((it) => it.isRecent && it.isFinished);
    return recent.length < healingsPerDay;
  }

  /**
   * Quarantines files, and leaves a cluster.json with which the node rejoins. Returns the new folder of the
   * home directory. The caller must hold the lock of that directory.
   *
   * After a crash, the next startup finds that files are missing, and the next healing completes the same folder.
   *
   * @param paths files or folders in the node's directories. store.json must be the first, because the rest of a
   * log must never be mistaken for a complete one
   */
  async setAside(paths: readonly string[], { damage, cluster }: RepairApproval): Promise<string> {
    const last = (await this.#healings()).at(-1);
    const time = new Date(this.#folders.timeOfDayMs()).toISOString().replace(/:|\.\d+/g, '');
    const name = last?.isFinished === false ? last.name : `${(last?.number ?? 0) + 1}-${time}`;
    const folder = join(this.#home, damagedFolder, name);
    await this.#folders.create(folder);
    await this.#moveToQuarantine(join(this.#home, stateFile), name);
    await writeState(this.#folders.disk(this.#home), { cluster, pledge: null, isRejoining: true });
    for (const path of paths) await this.#moveToQuarantine(path, name);
    await writeAndClose(this.#folders.disk(folder), noteFile, Buffer.from(`${damage}\n`));
    await this.#folders.disk(folder).syncNames();
    return folder;
  }

  /**
   * Deletes the files of all healings except the newest `kept`, and returns whether there were any. Call it only while
   * the node is admitted to its cluster: a majority has then committed that it needs none of these files.
   *
   * @param kept 1, or 0 if the disk is short of space
   */
  async deleteAllExcept(kept: 0 | 1): Promise<boolean> {
    const healings = (await this.#healings()).filter(({ isFinished }) => isFinished);
    let hasDeleted = false;
    for (const { name, isRecent } of healings.slice(0, healings.length - kept)) {
      for (const directory of this.#directories) {
        const folder = join(directory, damagedFolder, name);
        const files = (await this.#folders.namesIn(folder)).filter((file) => file !== noteFile);
        for (const file of files) await this.#folders.remove(join(folder, file));
        hasDeleted ||= files.length > 0;
        // The note of a recent healing stays, because it counts towards `healingsPerDay`.
        if (!isRecent || directory !== this.#home) await this.#folders.remove(folder);
      }
    }
    return hasDeleted;
  }

  /** Moves a file into the quarantine folder, if the file exists. */
  async #moveToQuarantine(path: string, healing: string): Promise<void> {
    const [directory, file] = [dirname(path), basename(path)];
    if (!(await this.#folders.namesIn(directory)).includes(file)) return;
    const folder = join(directory, damagedFolder, healing);
    await this.#folders.create(folder);
    // A start after an interrupted attempt may have created the file again.
    const taken = await this.#folders.namesIn(folder);
    let name = file;
    while (taken.includes(name)) name += '.later';
    await this.#folders.rename(path, join(folder, name));
    for (const changed of [folder, dirname(folder), directory])
      await this.#folders.disk(changed).syncNames();
  }
}
