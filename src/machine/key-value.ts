import { canonicalJson, type Json } from './json.ts';
import type { StateMachine } from './machine.ts';

/** A key-value command: a write, or a compare-and-set. */
export type KeyValueCommand =
  | { readonly kind: 'write'; readonly key: Json; readonly value: Json }
  /** Sets `key` to `to` if it holds `from`; or if it is absent and `createIfNotExists` is true. */
  | {
      readonly kind: 'cas';
      readonly key: Json;
      readonly from: Json;
      readonly to: Json;
      readonly createIfNotExists: boolean;
    };

/** A key-value query, which reads the value of one key. */
export interface KeyValueQuery {
  readonly kind: 'read';
  readonly key: Json;
}

/** The result of a command or a query. */
export type KeyValueResult =
  | { readonly kind: 'written' }
  | { readonly kind: 'value'; readonly value: Json }
  /** A read or a compare-and-set of a key that does not exist. */
  | { readonly kind: 'absent' }
  /** The key holds `actual`, not what the compare-and-set expected. */
  | { readonly kind: 'mismatch'; readonly actual: Json };

/** All keys and their values, in no particular order. */
export type KeyValueSnapshot = readonly Item[];

type Item = readonly [key: Json, value: Json];

/**
 * A key-value store with compare-and-set, for Maelstrom's lin-kv workload. Keys and values
 * are any JSON, compared as JSON values: 1 and 1.0 are equal, 1 and "1" are not.
 */
export class KeyValueMachine
  implements StateMachine<KeyValueCommand, KeyValueQuery, KeyValueResult, KeyValueSnapshot>
{
  /** The key-value pairs, indexed by the key's canonical JSON, so that 1, "1", [1] and null are different keys. */
  readonly #items = new Map<string, Item>();
  /** The cached total size of all key-value pairs, or null until `weight` is first read. */
  #weight: number | null = null;

  /** The number of keys. */
  get size(): number {
    return this.#items.size;
  }

  /**
   * The approximate size of all keys and values as JSON, in bytes. The first call measures all
   * items. After that, each change updates the sum.
   */
  get weight(): number {
    this.#weight ??= [...this.#items].reduce((sum, [name, item]) => sum + itemSize(name, item), 0);
    return this.#weight;
  }

  apply(command: KeyValueCommand): KeyValueResult {
    const name = canonicalJson(command.key);
    if (command.kind === 'write') {
      this.#set(name, [command.key, command.value]);
      return { kind: 'written' };
    }
    const item = this.#items.get(name);
    if (item === undefined && !command.createIfNotExists) return { kind: 'absent' };
    if (item !== undefined && canonicalJson(item[1]) !== canonicalJson(command.from)) {
      return { kind: 'mismatch', actual: item[1] };
    }
    this.#set(name, [command.key, command.to]);
    return { kind: 'written' };
  }

  #set(name: string, item: Item): void {
    if (this.#weight !== null) {
      const before = this.#items.get(name);
      this.#weight += itemSize(name, item) - (before === undefined ? 0 : itemSize(name, before));
    }
    this.#items.set(name, item);
  }

  query(query: KeyValueQuery): KeyValueResult {
    const item = this.#items.get(canonicalJson(query.key));
    return item === undefined ? { kind: 'absent' } : { kind: 'value', value: item[1] };
  }

  snapshot(): KeyValueSnapshot {
    // Items are immutable, so a shallow copy is enough. This copy is the only step that takes time proportional to the
    // size of the state.
    return [...this.#items.values()];
  }

  restore(snapshot: KeyValueSnapshot): void {
    this.#items.clear();
    this.#weight = null;
    for (const item of snapshot) this.#items.set(canonicalJson(item[0]), item);
  }
}

function itemSize(name: string, [, value]: Item): number {
  return name.length + (typeof value === 'number' ? String(value) : JSON.stringify(value)).length;
}
