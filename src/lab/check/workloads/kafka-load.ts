/**
 * Generates the operations of Maelstrom's kafka workload. Each client is occasionally assigned a new set of keys. It
 * lists their committed offsets but, like Maelstrom's clients, starts polling new keys at offset 0 anyway. Each later
 * poll continues where the previous one ended, and the client commits the offsets that it has polled. Clients also send
 * messages, which are unique per key.
 */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import type { Rng } from '../../model/rng.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import type { Workload } from '../../model/workload/workload.ts';
import { KeyPool } from './key-pool.ts';
import type { WorkloadOptions } from './workload-definition.ts';

/** The chance, for each operation, that a client is assigned other keys. */
const assignChance = 1 / 16;
/**
 * The probability per operation that a client without keys is assigned some. Until then, it sends polls with no keys,
 * which a node must accept.
 */
const firstAssignChance = 1 / 2;

/** The maximum number of keys assigned to a client. */
const maxAssigned = 8;

/**
 * Limits for the final polls: keys per poll, and consecutive failures. The key limit is high enough for a response to
 * reach a node's size limit, which is where a node may drop messages.
 */
const maxKeysPerFinalPoll = 128;
const maxFailures = 5;

/**
 * A client's consumer state: the next offset to poll for each assigned key, and the polled offsets not yet committed.
 */
interface Consumer {
  positions: Map<string, number>;
  readonly processed: Map<string, number>;
}

export class KafkaLoad implements Workload<ClientOperation, Completion> {
  readonly #rng: Rng;
  readonly #pool: KeyPool;
  readonly #consumers = new Map<number, Consumer>();
  /** All keys that any client has sent to. */
  readonly #keys = new Set<string>();
  /** For each key, the highest acknowledged offset and the highest polled one. */
  readonly #sent = new Map<string, number>();
  readonly #polled = new Map<string, number>();
  /** The result of each client's most recent operation in the final phase of the test. */
  readonly #lastFinal = new Map<number, Completion>();

  constructor(rng: Rng, options: WorkloadOptions) {
    this.#rng = rng;
    this.#pool = new KeyPool(rng, options.keyCount, options.maxWritesPerKey);
  }

  next(client: number): ClientOperation {
    const { positions, processed } = this.#consumerOf(client);
    if (processed.size > 0) {
      const value = Object.fromEntries(processed);
      processed.clear();
      return { f: 'commit_offsets', key: null, value };
    }
    const chance = positions.size === 0 ? firstAssignChance : assignChance;
    if (this.#rng.chance(chance)) {
      return { f: 'list_committed_offsets', key: null, value: this.#randomKeys() };
    }
    if (this.#rng.chance(0.5)) {
      return { f: 'poll', key: null, value: Object.fromEntries(positions) };
    }
    const { key, value } = this.#pool.pickWrite();
    this.#keys.add(String(key));
    return { f: 'send', key: String(key), value };
  }

  /** Discards a client's key assignments and offsets when a new client process replaces it. */
  replaceProcess(client: number): void {
    this.#consumers.delete(client);
  }

  completed(client: number, operation: ClientOperation, completion: Completion): void {
    if (operation.final === true) this.#lastFinal.set(client, completion);
    else if (completion.type === 'ok')
      this.#recordResult(client, operation, completion.value ?? null);
  }

  /**
   * Reads all committed offsets, and then polls each key from its beginning until no more
   * messages come.
   */
  *finalOperations(client: number): Generator<ClientOperation> {
    const keys = [...this.#keys];
    for (let first = 0; first < keys.length; first += maxKeysPerFinalPoll) {
      const some = keys.slice(first, first + maxKeysPerFinalPoll);
      yield { f: 'list_committed_offsets', key: null, value: some };
      const positions = new Map(some.map((key) => [key, 0]));
      let failures = 0;
      // A poll may omit keys when its reply would be too large, so all keys are polled again.
      for (let isMore = true; isMore && failures < maxFailures;) {
        yield { f: 'poll', key: null, value: Object.fromEntries(positions) };
        const completion = this.#lastFinal.get(client);
        if (completion?.type !== 'ok') {
          failures++;
          continue;
        }
        failures = 0;
        isMore = false;
        for (const [key, offset] of lastOffsets(completion.value ?? null)) {
          // Avoids an endless loop when a node returns the same messages again and again.
          if (offset < (positions.get(key) ?? Number.POSITIVE_INFINITY)) continue;
          positions.set(key, offset + 1);
          isMore = true;
        }
      }
    }
  }

  #recordResult(client: number, { f, key, value: input }: ClientOperation, value: Json): void {
    const consumer = this.#consumerOf(client);
    if (f === 'send') raise(this.#sent, key as string, value as number);
    if (f === 'poll') {
      for (const [polled, offset] of lastOffsets(value)) {
        raise(this.#polled, polled, offset);
        raise(consumer.positions, polled, offset + 1);
        consumer.processed.set(polled, offset);
      }
    }
    if (f === 'list_committed_offsets') {
      const { positions } = consumer;
      const keys = input as readonly string[];
      consumer.positions = new Map(keys.map((it) => [it, positions.get(it) ?? 0]));
    }
  }

  /** Picks random keys to assign to a client. Sometimes includes keys with messages that no client has polled yet. */
  #randomKeys(): readonly string[] {
    const keys = new Set<string>();
    if (this.#rng.below(3) === 0) {
      for (const [key, offset] of this.#sent) {
        if (keys.size < maxAssigned / 2 && (this.#polled.get(key) ?? -1) < offset) keys.add(key);
      }
    }
    const count = this.#rng.integer(1, maxAssigned / 2 + 1);
    for (let draws = 0; draws < count; draws++) keys.add(String(this.#pool.pickReadKey()));
    return [...keys];
  }

  #consumerOf(client: number): Consumer {
    const consumer = this.#consumers.get(client) ?? {
      positions: new Map<string, number>(),
      processed: new Map<string, number>(),
    };
    this.#consumers.set(client, consumer);
    return consumer;
  }
}

function raise(offsets: Map<string, number>, key: string, offset: number): void {
  if (offset > (offsets.get(key) ?? -1)) offsets.set(key, offset);
}

/** The messages of one key in a poll; null means an empty list. */
export function messagesIn(pairs: Json): readonly (readonly [offset: number, message: Json])[] {
  return (pairs ?? []) as readonly [number, Json][];
}

/** The highest offset of each key in a poll. */
function lastOffsets(messages: Json): ReadonlyMap<string, number> {
  const last = new Map<string, number>();
  if (!isJsonObject(messages)) return last;
  for (const [key, pairs] of Object.entries(messages)) {
    for (const [offset] of messagesIn(pairs)) raise(last, key, offset);
  }
  return last;
}
