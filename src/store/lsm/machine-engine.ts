/**
 * An engine whose snapshots serve as the Raft snapshots of a state machine. It is the machine's `files` property (see
 * `MachineFiles`), and the replica opens it.
 *
 * The engine's own log positions are not used: it always opens at the last snapshot, and the replica replays the log
 * from there.
 */

import type { HealableFiles } from '../../machine/machine.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import type { FileCorruption } from '../../persistence/integrity/file-corruption.ts';
import { isEngineFile } from './durable-levels.ts';
import { Engine } from './engine.ts';
import type { Receiving, Snapshot } from './handles.ts';
import { manifestName } from './manifest.ts';
import { type EngineOptions, withDefaults } from './options.ts';

/** The engine of a replicated state machine. Set it as the state machine's `files` property. */
export class MachineEngine {
  readonly #disk: Disk;
  readonly #options: EngineOptions;
  #engine: Engine | null = null;
  #onCorruption: (corruption: FileCorruption) => void = () => {};
  /** Lets the node verify and quarantine the engine's files: see `HealableFiles`. */
  readonly healable: HealableFiles;

  constructor(disk: Disk, options: EngineOptions = {}) {
    this.#disk = disk;
    this.#options = options;
    this.healable = {
      directory: disk.path,
      owns: (name) => name === manifestName || isEngineFile(name),
      scrub: (stepBytes) => this.engine.scrub(stepBytes),
      watch: (onDamage) => {
        this.#onCorruption = onDamage;
      },
      close: async () => {
        const engine = this.#engine;
        this.#engine = null;
        await engine?.close();
      },
    };
  }

  /**
   * The underlying engine. Between commands, it reflects the last applied command.
   *
   * @throws Error when it is not open yet
   */
  get engine(): Engine {
    if (this.#engine === null)
      throw new Error('the engine is not open yet: it opens when the node starts');
    return this.#engine;
  }

  /** Called by the replica to open the engine at a snapshot, or empty if `manifest` is null. */
  async open(manifest: Uint8Array | null): Promise<Snapshot> {
    if (this.#engine !== null) return this.#engine.restore(manifest);
    const options = withDefaults(this.#options);
    const onDamage = (corruption: FileCorruption): void => {
      this.#onCorruption(corruption);
      options.onDamage(corruption);
    };
    const { engine, snapshot } = await Engine.openAt(this.#disk, manifest, {
      ...options,
      onDamage,
    });
    this.#engine = engine;
    return snapshot;
  }

  /** Called by the replica: see `Engine.snapshot`. */
  save(): Promise<Snapshot> {
    return this.engine.snapshot();
  }

  /** Called by the replica: see `Engine.receive`. */
  receive(manifest: Uint8Array): Promise<Receiving> {
    return this.engine.receive(manifest);
  }

  /** Closes the engine. Call this after the node has stopped. */
  async close(): Promise<void> {
    await this.#engine?.close();
  }

  /** For `await using`: calls `close`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
