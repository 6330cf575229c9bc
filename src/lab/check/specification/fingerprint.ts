/**
 * Computes 32-bit hashes ("fingerprints") of log entries and messages. They let the specification check that a received
 * message was really sent, without storing every message.
 *
 * Two hashes collide with probability 2^-32. A collision can hide a modification, but cannot cause a false alarm.
 */

import type { MessageView } from './message-view.ts';
import type { EntryView, MembershipView, SnapshotView } from './view.ts';

class Hasher {
  #hash = 0;

  /** Mixes in 32 bits, as MurmurHash3 does. */
  #mix(word: number): void {
    const scrambled = Math.imul(word, 0xcc9e2d51);
    const spread = Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593);
    const mixed = this.#hash ^ spread;
    this.#hash = (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
  }

  /** Mixes in any number, including fractions and values beyond 32 bits. */
  number(value: number): void {
    this.#mix(value | 0);
    if (value > 0x7fffffff || value < 0 || value !== Math.floor(value)) {
      this.#mix(Math.floor(value / 0x100000000) | 0);
      this.#mix(((value % 1) * 0x40000000) | 0);
    }
  }

  text(value: string): void {
    this.#mix(value.length);
    for (let i = 0; i < value.length; i++) this.#mix(value.charCodeAt(i));
  }

  /** Mixes in a frequent string, such as a node or field name, using a cached digest. */
  name(value: string): void {
    let digest = digests.get(value);
    if (digest === undefined) {
      digest = digestOf(value);
      if (digests.size < maxDigests) digests.set(value, digest);
    }
    this.#mix(digest);
  }

  bytes(data: Uint8Array): void {
    this.#mix(data.length);
    for (const byte of data) this.#mix(byte);
  }

  /** Hashes a JSON value or byte array. An object's field hashes are summed, so that key order does not matter. */
  value(value: unknown): void {
    if (typeof value === 'string') {
      this.#mix(1);
      this.text(value);
    } else if (typeof value === 'number') {
      this.#mix(2);
      this.number(value);
    } else if (value === null || value === undefined) {
      this.#mix(3);
    } else if (typeof value === 'boolean') {
      this.#mix(value ? 4 : 5);
    } else if (isUint8Array(value)) {
      this.bytes(value);
    } else if (Array.isArray(value)) {
      this.#mix(6);
      this.#mix(value.length);
      for (const item of value) this.value(item);
    } else if (typeof value === 'object') {
      this.#mix(7);
      this.#mix(digestOfFields(value as { readonly [key: string]: unknown }));
    }
  }

  names(names: readonly string[]): void {
    this.#mix(names.length);
    for (const name of names) this.name(name);
  }

  membership({ voters, outgoing, learners }: MembershipView): void {
    this.names(voters);
    this.names(outgoing);
    this.names(learners);
  }

  snapshot({ index, term, membership }: SnapshotView): void {
    this.number(index);
    this.number(term);
    this.number(membership.index);
    this.membership(membership.membership);
  }

  /** The final 32-bit hash. */
  get digest(): number {
    const folded = Math.imul(this.#hash ^ (this.#hash >>> 16), 0x85ebca6b);
    return folded ^ (folded >>> 13);
  }
}

/** The cached digests of frequent strings. */
const digests = new Map<string, number>();
const maxDigests = 10_000;

function digestOf(text: string): number {
  const hasher = new Hasher();
  hasher.text(text);
  return hasher.digest;
}

function digestOfFields(fields: { readonly [key: string]: unknown }): number {
  let sum = 0;
  for (const key in fields) {
    const field = fields[key];
    if (field === undefined) continue;
    const hasher = new Hasher();
    hasher.name(key);
    hasher.value(field);
    sum = (sum + hasher.digest) | 0;
  }
  return sum;
}

export function fingerprintOfEntry(entry: EntryView): number {
  const hasher = new Hasher();
  hasher.name(entry.kind);
  hasher.number(entry.index);
  hasher.number(entry.term);
  if (entry.kind === 'membership') hasher.membership(entry.membership);
  if (entry.kind === 'command') {
    hasher.value(entry.command);
    hasher.number(entry.bytes);
  }
  return hasher.digest;
}

export function fingerprintOfCommand(command: unknown): number {
  const hasher = new Hasher();
  hasher.value(command);
  return hasher.digest;
}

export function fingerprintOfData(data: Uint8Array): number {
  const hasher = new Hasher();
  hasher.bytes(data);
  return hasher.digest;
}

/**
 * Hashes a message. For its log entries, only the index and term are included; history.ts checks their content on
 * arrival.
 */
export function fingerprintOfMessage(message: MessageView): number {
  const hasher = new Hasher();
  const { kind } = message;
  // The first letter and the length of a message kind identify it uniquely, so hash only those.
  hasher.number(256 * kind.length + kind.charCodeAt(0));
  hasher.text(message.from);
  hasher.text(message.to);
  hasher.number(message.term);
  mixContent(hasher, message);
  return hasher.digest;
}

function mixContent(hasher: Hasher, message: MessageView): void {
  switch (message.kind) {
    case 'voteRequest':
      hasher.value(message.isTransfer);
      hasher.number(message.lastLogIndex);
      return hasher.number(message.lastLogTerm);
    case 'preVoteRequest':
      hasher.number(message.round);
      hasher.number(message.lastLogIndex);
      return hasher.number(message.lastLogTerm);
    case 'preVoteResponse':
      hasher.number(message.round);
      return hasher.value(message.granted);
    case 'voteResponse':
      hasher.value(message.granted);
      hasher.number(message.lastLogIndex);
      return hasher.number(message.lastLogTerm);
    case 'appendRequest':
      for (const { index, term } of message.entries) {
        hasher.number(index);
        hasher.number(term);
      }
      hasher.number(message.prevIndex);
      hasher.number(message.prevTerm);
      hasher.number(message.commitIndex);
      hasher.number(message.round);
      return hasher.number(message.electionTicks);
    case 'heartbeatRequest':
      hasher.number(message.commitIndex);
      hasher.number(message.round);
      return hasher.number(message.electionTicks);
    case 'heartbeatResponse':
      hasher.number(message.round);
      hasher.number(message.matchIndex);
      return hasher.number(message.priority);
    case 'commitHint':
      hasher.number(message.commitIndex);
      return hasher.number(message.electionTicks);
    case 'snapshotRequest':
      hasher.number(message.round);
      hasher.snapshot(message.snapshot);
      hasher.number(message.offset);
      hasher.bytes(message.data);
      return hasher.value(message.isLast);
    case 'readIndexRequest':
      return hasher.number(message.sequence);
    case 'readIndexResponse':
      hasher.number(message.sequence);
      return hasher.value(message.index);
    case 'appendResponse':
      hasher.number(message.round);
      if (message.result.kind === 'accepted') return hasher.number(message.result.matchIndex);
      return hasher.value(message.result);
    case 'snapshotResponse':
      hasher.number(message.round);
      hasher.number(message.snapshotIndex);
      hasher.number(message.offset);
      return hasher.value(message.result);
    case 'newerTerm':
    case 'timeoutNow':
      return;
  }
}

/** Tests for a Uint8Array. Unlike `instanceof`, this also works for arrays from another JavaScript realm. */
const isUint8Array = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array';
