/** The file in which a member keeps when it had which revision. Without it, the next compaction only comes later. */

import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

export interface Sample {
  /** For at least this long, the keyspace has had this revision or a later one. In milliseconds. */
  readonly ageMs: number;
  readonly revision: number;
}

export class SampleFile {
  readonly #path: string;
  readonly #cluster: () => string | null;
  #isSaving = false;

  /** @param cluster the cluster's id. The revisions of another cluster mean nothing here */
  constructor(directory: string, cluster: () => string | null) {
    this.#path = join(directory, 'compaction.json');
    this.#cluster = cluster;
  }

  /** None if the file is missing or damaged. */
  load(): readonly Sample[] {
    try {
      const { cluster, samples } = JSON.parse(readFileSync(this.#path, 'utf8'));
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
      const draft = `${this.#path}.tmp`;
      await writeFile(draft, `${JSON.stringify({ cluster: this.#cluster(), samples })}\n`);
      await rename(draft, this.#path);
    } finally {
      this.#isSaving = false;
    }
  }
}

const isSample = ({ ageMs, revision }: Sample): boolean =>
  Number.isFinite(ageMs) && Number.isSafeInteger(revision);
