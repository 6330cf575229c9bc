/** Caches the small text files of a running member, so that the scrubber can rewrite a corrupt one. */

import {
  changedText,
  corruptionOf,
  type FileCorruption,
  missingText,
  type ScrubStep,
} from '../../../persistence/integrity/file-corruption.ts';
import type { TextFiles } from './text-files.ts';

export class SmallFiles implements TextFiles {
  readonly #files: TextFiles;
  /** The expected contents of each file. Null while they are unknown. */
  readonly #contents = new Map<string, string | null>();

  /** @param paths the files to check. From now on, only this object may write them */
  constructor(files: TextFiles, paths: readonly string[]) {
    this.#files = files;
    for (const path of paths) {
      try {
        this.#contents.set(path, files.read(path));
      } catch {
        // Ignore the read error here. It is reported when the member actually needs the file.
        this.#contents.set(path, null);
      }
    }
  }

  read(path: string): string | null {
    return this.#files.read(path);
  }

  replace(path: string, text: string): void {
    this.#remember(path, null);
    this.#files.replace(path, text);
    this.#remember(path, text);
  }

  async replaceUnsynced(path: string, text: string): Promise<void> {
    this.#remember(path, null);
    await this.#files.replaceUnsynced(path, text);
    this.#remember(path, text);
  }

  createDirectory(path: string): Promise<void> {
    return this.#files.createDirectory(path);
  }

  #remember(path: string, text: string | null): void {
    if (this.#contents.has(path)) this.#contents.set(path, text);
  }

  async *scrub(): AsyncIterable<ScrubStep> {
    for (const [path, text] of this.#contents) {
      if (text === null) continue;
      const found = this.#readOrCorruption(path);
      if (found === text) {
        yield { bytes: text.length };
        continue;
      }
      this.#files.replace(path, text);
      const changed = { where: path, what: changedText };
      yield { bytes: text.length, repaired: typeof found === 'string' ? changed : found };
    }
  }

  #readOrCorruption(path: string): string | FileCorruption {
    try {
      return this.#files.read(path) ?? { where: path, what: missingText };
    } catch (error) {
      const corruption = corruptionOf(error);
      if (corruption === null) throw error;
      return corruption;
    }
  }
}
