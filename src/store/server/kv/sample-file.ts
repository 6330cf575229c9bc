/** The file in which a member records its revision over time. If it is lost, the next compaction is only delayed. */

import { join } from 'node:path';
import { isDiskFull } from '../../../persistence/disk/disk.ts';
import {
  corruptionOf,
  type FileCorruption,
} from '../../../persistence/integrity/file-corruption.ts';
import { parseWithChecksum, stringifyWithChecksum } from '../directory/checksummed-json.ts';
import { samplesFile } from '../directory/files.ts';
import { realFiles, type TextFiles } from '../directory/text-files.ts';

export interface Sample {
  /** A lower bound on the time since the keyspace reached `revision`, in milliseconds. */
  readonly ageMs: number;
  readonly revision: number;
}

export class SampleFile {
  readonly #files: TextFiles;
  readonly #path: string;
  readonly #cluster: () => string | null;
  readonly #onCorruption: (corruption: FileCorruption) => void;
  #isSaving = false;

  /** @param cluster returns the cluster ID. Samples from another cluster are ignored */
  constructor(
    directory: string,
    cluster: () => string | null,
    files: TextFiles = realFiles,
    onCorruption: (corruption: FileCorruption) => void = () => {},
  ) {
    this.#onCorruption = onCorruption;
    this.#files = files;
    this.#path = join(directory, samplesFile);
    this.#cluster = cluster;
  }

  /** Returns no samples if the file is missing or corrupt. A corrupt file is overwritten. */
  load(): readonly Sample[] {
    try {
      const text = this.#files.read(this.#path);
      const { cluster, samples } = text === null ? {} : parseWithChecksum(this.#path, text);
      const isUsable = cluster === this.#cluster() && Array.isArray(samples);
      return isUsable && samples.every(isSample) ? samples : [];
    } catch (error) {
      const corruption = corruptionOf(error);
      if (corruption === null) return [];
      this.#onCorruption(corruption);
      // If the write fails, the next sample tries again.
      this.save([]).catch(() => {});
      return [];
    }
  }

  /** Saves the samples, unless a save is already in progress. Rejects if the file cannot be written. */
  async save(samples: readonly Sample[]): Promise<void> {
    if (this.#isSaving) return;
    this.#isSaving = true;
    try {
      await this.#files.replaceUnsynced(
        this.#path,
        stringifyWithChecksum({ cluster: this.#cluster(), samples }),
      );
    } catch (error) {
      // Ignore a full disk, which the member reports elsewhere. The save is retried with the next sample.
      if (!isDiskFull(error)) throw error;
    } finally {
      this.#isSaving = false;
    }
  }
}

const isSample = ({ ageMs, revision }: Sample): boolean =>
  Number.isFinite(ageMs) && Number.isSafeInteger(revision);
