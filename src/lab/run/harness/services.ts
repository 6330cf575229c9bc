/**
 * Implements Maelstrom's built-in services, following its `service.clj`.
 *
 * - `lin-kv` is a linearizable key-value store.
 * - `seq-kv` is sequentially consistent. It answers from any of its last 32 states, but never from one older than the
 *   client has already seen. A write or cas that would change the chosen state is applied to the newest state instead.
 *   One that would change nothing is treated like a read.
 * - `lww-kv` is a last-write-wins store with two replicas. Each request first merges one random replica into another.
 *   Each replica timestamps writes with its own counter, so the older of two writes may win.
 * - `lin-tso` returns increasing timestamps, starting at 0.
 *
 * Keys and values are compared as in Clojure, so 1 does not equal 1.0. A request of a type that a service does not know gets no reply.
 */

import { ExactNumber, isJsonObject, type Json } from '../../../machine/json.ts';
import { errorCodes } from '../../../maelstrom/errors.ts';
import type { Body } from '../../../maelstrom/message.ts';
import type { MaelstromNetwork } from '../../model/network/maelstrom-network.ts';
import type { Rng } from '../../model/rng.ts';

/** Returns the reply, or null when the service does not know the type of the request. */
type Service = (client: string, body: Body) => Body | null;

/**
 * Adds the built-in services to the network. `onUnknownType` is called for requests of an unknown type, which get no
 * reply.
 */
export function addServices(
  network: MaelstromNetwork,
  rng: Rng,
  onUnknownType: (service: string, client: string, type: string) => void = () => {},
): void {
  const services: { readonly [name: string]: Service } = {
    'lin-kv': linearizable(),
    'seq-kv': sequential(rng),
    'lww-kv': lastWriteWins(rng),
    'lin-tso': timestamps(),
  };
  for (const [name, service] of Object.entries(services)) {
    network.add(name, 'service', ({ message: { src, body } }) => {
      const reply = service(src, body);
      if (reply === null) return onUnknownType(name, src, body.type);
      // Maelstrom also replies to a request without msg_id.
      const inReplyTo = (body.msg_id ?? null) as number;
      network.send({ src: name, dest: src, body: { ...reply, in_reply_to: inReplyTo } });
    });
  }
}

/** The value of a key; undefined while the key does not exist. */
type StoredValue = { readonly value: Json } | undefined;

function linearizable(): Service {
  const map = new Map<string, StoredValue>();
  return (_client, body) => {
    const key = keyOf(body);
    const result = perform(map.get(key), body);
    if (result !== null) map.set(key, result.stored);
    return result?.reply ?? null;
  };
}

const keptStates = 32;

function sequential(rng: Rng): Service {
  const newest = new Map<string, StoredValue>();
  /** An undo log of recent writes (each key and its previous value), from which older states are reconstructed. */
  const changes: { readonly key: string; readonly before: StoredValue }[] = [];
  let lastState = 0;
  /** For each client, the number of the newest store state that it has seen. */
  const seen = new Map<string, number>();
  const valueBefore = (key: string, changeCount: number): StoredValue => {
    const first = changes.slice(changes.length - changeCount).find((change) => change.key === key);
    return first === undefined ? newest.get(key) : first.before;
  };
  return (client, body) => {
    const key = keyOf(body);
    const state = rng.integer(seen.get(client) ?? 0, lastState + 1);
    // If the chosen state is older than the retained ones, wrap around, as Maelstrom does.
    const stored = valueBefore(key, (lastState - state) % keptStates);
    const staleResult = perform(stored, body);
    if (staleResult === null) return null;
    if (isSame(staleResult.stored, stored)) {
      seen.set(client, state);
      return staleResult.reply;
    }
    const before = newest.get(key);
    const result = perform(before, body);
    newest.set(key, result?.stored);
    if (changes.push({ key, before }) >= keptStates) changes.shift();
    seen.set(client, ++lastState);
    return result?.reply ?? null;
  };
}

interface Replica {
  clock: number;
  readonly items: Map<string, { readonly timestamp: number; readonly stored: StoredValue }>;
}

function lastWriteWins(rng: Rng): Service {
  const replicas: readonly Replica[] = [
    { clock: 0, items: new Map() },
    { clock: 0, items: new Map() },
  ];
  const randomReplica = (): Replica => rng.pick(replicas);
  return (_client, body) => {
    merge(randomReplica(), randomReplica());
    const replica = randomReplica();
    const key = keyOf(body);
    const stored = replica.items.get(key)?.stored;
    const result = perform(stored, { ...body, create_if_not_exists: false });
    if (result !== null && result.stored !== stored) {
      replica.items.set(key, { timestamp: replica.clock++, stored: result.stored });
    }
    return result?.reply ?? null;
  };
}

function merge(from: Replica, into: Replica): void {
  into.clock = Math.max(from.clock, into.clock);
  for (const [key, item] of from.items) {
    if (item.timestamp >= (into.items.get(key)?.timestamp ?? 0)) into.items.set(key, item);
  }
}

function timestamps(): Service {
  let next = 0;
  return (_client, { type }) => (type === 'ts' ? { type: 'ts_ok', ts: next++ } : null);
}

/**
 * Executes a read, write or cas, and returns the key's new value and the reply. A write always returns a new object, so
 * callers can detect it by identity.
 */
function perform(
  stored: StoredValue,
  body: Body,
): { readonly stored: StoredValue; readonly reply: Body } | null {
  const { value = null, from = null, to = null } = body as { readonly [name: string]: Json };
  switch (body.type) {
    case 'read':
      if (stored === undefined) return { stored, reply: keyDoesNotExist };
      return { stored, reply: { type: 'read_ok', value: stored.value } };
    case 'write':
      return { stored: { value }, reply: { type: 'write_ok' } };
    case 'cas':
      if (stored === undefined && (body['create_if_not_exists'] ?? false) === false) {
        return { stored, reply: keyDoesNotExist };
      }
      if (stored !== undefined && !isSame(stored, { value: from })) {
        const text = `current value ${JSON.stringify(stored.value)} is not ${JSON.stringify(from)}`;
        return { stored, reply: { type: 'error', code: errorCodes.preconditionFailed, text } };
      }
      return { stored: { value: to }, reply: { type: 'cas_ok' } };
    default:
      return null;
  }
}

const keyDoesNotExist: Body = {
  type: 'error',
  code: errorCodes.keyDoesNotExist,
  text: 'key does not exist',
};

function isSame(a: StoredValue, b: StoredValue): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a === b || comparable(a.value) === comparable(b.value);
}

function keyOf(body: Body): string {
  return comparable(body['key'] ?? null);
}

/** Returns a string that is the same for values that Clojure considers equal. An integer never equals a double. */
function comparable(value: Json): string {
  if (typeof value === 'number' || value instanceof ExactNumber) {
    const text = JSON.stringify(value);
    return /[.e]/i.test(text) ? `double ${Number(text)}` : String(BigInt(text));
  }
  if (Array.isArray(value)) return `[${value.map(comparable)}]`;
  if (!isJsonObject(value)) return JSON.stringify(value);
  const members = Object.entries(value).map(([name, it]) => JSON.stringify(name) + comparable(it));
  return `{${members.sort()}}`;
}
