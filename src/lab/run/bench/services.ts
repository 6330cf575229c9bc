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
 * A request of a type that a service does not know gets no reply.
 */

import { canonicalJson, type Json, stringifyJson } from '../../../machine/json.ts';
import { errorCodes } from '../../../maelstrom/errors.ts';
import type { Body } from '../../../maelstrom/message.ts';
import { nextInteger, type Random } from '../../../raft/index.ts';
import type { MaelstromNetwork } from '../../ground/network/maelstrom-network.ts';

/** Returns the reply, or null when the service does not know the type of the request. */
type Service = (client: string, body: Body) => Body | null;

/**
 * Adds the built-in services to the network. `onUnknownType` is called for requests of an unknown type, which get no
 * reply.
 */
export function addServices(
  network: MaelstromNetwork,
  random: Random,
  onUnknownType: (service: string, client: string, type: string) => void = () => {},
): void {
  const services: { readonly [name: string]: Service } = {
    'lin-kv': linearizable(),
    'seq-kv': sequential(random),
    'lww-kv': lastWriteWins(random),
    'lin-tso': timestamps(),
  };
  for (const [name, service] of Object.entries(services)) {
    network.add(name, 'service', ({ message: { src, body } }) => {
      const answer = service(src, body);
      if (answer === null) return onUnknownType(name, src, body.type);
      // Maelstrom also replies to a request without msg_id.
      const inReplyTo = (body.msg_id ?? null) as number;
      network.send({ src: name, dest: src, body: { ...answer, in_reply_to: inReplyTo } });
    });
  }
}

/** The value of a key; undefined while the key does not exist. */
type StoredValue = { readonly value: Json } | undefined;

function linearizable(): Service {
  const map = new Map<string, StoredValue>();
  return (_client, body) => {
    const key = keyOf(body);
    const done = perform(map.get(key), body);
    if (done !== null) map.set(key, done.held);
    return done?.answer ?? null;
  };
}

const keptStates = 32;

function sequential(random: Random): Service {
  const newest = new Map<string, StoredValue>();
  /** An undo log of recent writes (each key and its previous value), from which older states are reconstructed. */
  const changes: { readonly key: string; readonly before: StoredValue }[] = [];
  let lastState = 0;
  /** The latest state that each client has seen. */
  const seen = new Map<string, number>();
  const heldBefore = (key: string, changeCount: number): StoredValue => {
    const first = changes.slice(changes.length - changeCount).find((change) => change.key === key);
    return first === undefined ? newest.get(key) : first.before;
  };
  return (client, body) => {
    const key = keyOf(body);
    const state = nextInteger(random, seen.get(client) ?? 0, lastState + 1);
    // If the chosen state is older than the retained ones, wrap around, as Maelstrom does.
    const held = heldBefore(key, (lastState - state) % keptStates);
    const staleResult = perform(held, body);
    if (staleResult === null) return null;
    if (isSame(staleResult.held, held)) {
      seen.set(client, state);
      return staleResult.answer;
    }
    const before = newest.get(key);
    const done = perform(before, body);
    newest.set(key, done?.held);
    if (changes.push({ key, before }) >= keptStates) changes.shift();
    seen.set(client, ++lastState);
    return done?.answer ?? null;
  };
}

interface Copy {
  clock: number;
  readonly items: Map<string, { readonly timestamp: number; readonly held: StoredValue }>;
}

function lastWriteWins(random: Random): Service {
  const copies: readonly Copy[] = [
    { clock: 0, items: new Map() },
    { clock: 0, items: new Map() },
  ];
  const draw = (): Copy => copies[nextInteger(random, 0, copies.length)] as Copy;
  return (_client, body) => {
    merge(draw(), draw());
    const copy = draw();
    const key = keyOf(body);
    const held = copy.items.get(key)?.held;
    const done = perform(held, { ...body, create_if_not_exists: false });
    if (done !== null && done.held !== held) {
      copy.items.set(key, { timestamp: copy.clock++, held: done.held });
    }
    return done?.answer ?? null;
  };
}

function merge(from: Copy, into: Copy): void {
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
  held: StoredValue,
  body: Body,
): { readonly held: StoredValue; readonly answer: Body } | null {
  const { value = null, from = null, to = null } = body as { readonly [name: string]: Json };
  switch (body.type) {
    case 'read':
      if (held === undefined) return { held, answer: keyDoesNotExist };
      return { held, answer: { type: 'read_ok', value: held.value } };
    case 'write':
      return { held: { value }, answer: { type: 'write_ok' } };
    case 'cas':
      if (held === undefined && (body['create_if_not_exists'] ?? false) === false) {
        return { held, answer: keyDoesNotExist };
      }
      if (held !== undefined && !isSame(held, { value: from })) {
        const text = `current value ${stringifyJson(held.value)} is not ${stringifyJson(from)}`;
        return { held, answer: { type: 'error', code: errorCodes.preconditionFailed, text } };
      }
      return { held: { value: to }, answer: { type: 'cas_ok' } };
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
  return a === b || canonicalJson(a.value) === canonicalJson(b.value);
}

function keyOf(body: Body): string {
  return canonicalJson(body['key'] ?? null);
}
