/** Copies the versions of a keyspace from the engine to memory, while commands go on changing them. */

import type { OrderedMap } from '../../mvcc/ordered-map.ts';
import type { EngineVersions } from './engine-versions.ts';
import { MemoryVersions } from './memory-versions.ts';

const mapNames = ['live', 'old', 'changes', 'values', 'leased'] as const;

export class MemoryCopy {
  readonly #source: EngineVersions;
  readonly #memory = new MemoryVersions();
  /** The writes since the copy began. It may have seen some of them, and repeating those does no harm. */
  readonly #later: (() => void)[] = [];
  isFilled = false;

  constructor(source: EngineVersions) {
    this.#source = source;
    for (const name of mapNames) {
      const map: OrderedMap<unknown> = this.#memory[name];
      source[name].onWritten = (changes) => this.#later.push(() => map.write(changes));
    }
  }

  /** Gives up if the versions need more than `maxBytes`. */
  async fill(maxBytes: number): Promise<void> {
    this.isFilled = await this.#memory.fill(this.#source, maxBytes);
  }

  /** The versions as they are now. The source must get no more writes. */
  finish(): MemoryVersions {
    for (const write of this.#later) write();
    this.#memory.noteWritten(this.#memory.freeze());
    return this.#memory;
  }

  cancel(): void {
    for (const name of mapNames) this.#source[name].onWritten = null;
  }
}
