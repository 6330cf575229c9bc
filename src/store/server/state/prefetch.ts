/**
 * Loads what commands read, if the keys are on disk. They are then carried out in one step, as in memory.
 */

import { bytes } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';
import type { KeyValueStore } from '../../mvcc/key-value-store.ts';
import { needsOf } from '../../mvcc/needs.ts';
import type { LoadedVersions } from '../../mvcc/versions.ts';
import { operationOf } from '../machine/commands.ts';
import { commandKinds } from '../machine/store-machine.ts';
import { isLong, leasesEndedBy } from './long-commands.ts';
import { pauses } from './pauses.ts';

/** The key of a put. */
const keyOnly: MessageType<{ readonly key: string }> = new MessageType({ key: bytes(1) });

export class Loading {
  readonly #shortKeys: number;
  #loaded: LoadedVersions | null = null;
  /** Those of the next commands that will be carried out in steps. */
  #long: ReadonlySet<Uint8Array> = new Set();
  readonly pause: () => Promise<void> | null = pauses();

  /** @param shortKeys so many keys are deleted at once, and more in steps */
  constructor(shortKeys = 1000) {
    this.#shortKeys = shortKeys;
  }

  /** Loads what the next commands read. Null if that is in memory. */
  prepare(store: KeyValueStore, commands: readonly Uint8Array[]): Promise<void> | null {
    const keys: string[] = [];
    const others: Uint8Array[] = [];
    for (const command of commands) {
      // Most commands are puts, and their values do not matter here.
      if (command[0] === commandKinds.put) keys.push(keyOnly.decode(command, 1).key);
      else others.push(command);
    }
    const areLong = others.map((command) => isLong(store, command, this.#shortKeys));
    if (areLong.some((known) => known instanceof Promise)) {
      return Promise.all(areLong).then(
        (known) => this.#load(store, keys, others, known) ?? undefined,
      );
    }
    return this.#load(store, keys, others, areLong as boolean[]);
  }

  #load(
    store: KeyValueStore,
    keys: string[],
    others: readonly Uint8Array[],
    areLong: readonly boolean[],
  ): Promise<void> | null {
    const { versions } = store;
    if (versions.load === undefined) return null;
    const long = others.filter((_, at) => areLong[at]);
    const short = others.filter((_, at) => !areLong[at]);
    this.#long = new Set(long);
    for (const id of short.flatMap(leasesEndedBy)) {
      for (const key of store.leases.get(id)?.keys ?? []) keys.push(key);
    }
    const needs = needsOf(short.flatMap(operationOf), keys, long.flatMap(operationOf));
    const loading = versions.load(needs);
    if (loading instanceof Promise) return loading.then((loaded) => this.#take(loaded));
    this.#take(loading);
    return null;
  }

  /** Begins a command that is carried out in steps. False for all others. */
  beginLong(store: KeyValueStore, command: Uint8Array): boolean {
    // In memory, keys are counted at once, and nothing is prepared.
    if (!store.isOnDisk) return isLong(store, command, this.#shortKeys) === true;
    if (!this.#long.has(command)) return false;
    const isTransaction = operationOf(command).some(({ requestTxn }) => requestTxn !== undefined);
    // What is loaded holds all that is written meanwhile. The next commands are prepared again.
    if (isTransaction) return true;
    this.#loaded?.release();
    this.#loaded = null;
    return true;
  }

  #take(loaded: LoadedVersions): void {
    this.#loaded?.release();
    this.#loaded = loaded;
  }

  /** Something else may have been read since the last command. */
  enter(): void {
    this.#loaded?.enter();
  }
}
