/** The file in which a member records its revision over time. If it is lost, the next compaction is only delayed. */

import { join } from 'node:path';
import { realFiles, type TextFiles } from '../directory/text-files.ts';

export interface Sample {
  /** For at least this long, the keyspace has had this revision or a later one. In milliseconds. */
  readonly ageMs: number;
  readonly revision: number;
}

export class SampleFile {
  readonly #files: TextFiles;
  readonly #path: string;
  readonly #cluster: () => string | null;
  #isSaving = false;

  /** @param cluster the cluster's id. The revisions of another cluster mean nothing here */
  constructor(directory: string, cluster: () => string | null, files: TextFiles = realFiles) {
    this.#files = files;
    this.#path = join(directory, 'compaction.json');
    this.#cluster = cluster;
  }

  /** None if the file is missing or damaged. */
  load(): readonly Sample[] {
    try {
      const { cluster, samples } = JSON.parse(this.#files.read(this.#path) ?? '');
      return cluster === this.#cluster() && samples.every(isSample) ? samples : [];
    } catch {
      return [];
    }
  }

  /** Does nothing while an earlier call is under way. Rejects when the file cannot be written. */
  async save(samples: readonly Sample[]): Promise<void> {
    if (this.#isSaving) return;
    this.#isSaving = true;
    try {
      const text = JSON.stringify({ cluster: this.#cluster(), samples });
      await this.#files.replaceSoon(this.#path, `${text}\n`);
    } finally {
      this.#isSaving = false;
    }
  }
}

const isSample = ({ ageMs, revision }: Sample): boolean =>
  Number.isFinite(ageMs) && Number.isSafeInteger(revision);
