/**
 * Computes 32-bit hashes ("fingerprints") of log entries and messages. They let the specification check that a received
 * message was really sent, without storing every message.
 *
 * Two hashes collide with probability 2^-32. A collision can hide a modification, but cannot cause a false alarm.
 */

import type { MessageView } from './message-view.ts';
import type { EntryView, MembershipView, SnapshotView } from './view.ts';

class Mixer {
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
  const mixer = new Mixer();
  mixer.text(text);
  return mixer.digest;
}

function digestOfFields(fields: { readonly [key: string]: unknown }): number {
  let sum = 0;
  for (const key in fields) {
    const field = fields[key];
    if (field === undefined) continue;
    const mixer = new Mixer();
    mixer.name(key);
    mixer.value(field);
    sum = (sum + mixer.digest) | 0;
  }
  return sum;
}

export function fingerprintOfEntry(entry: EntryView): number {
  const mixer = new Mixer();
  mixer.name(entry.kind);
  mixer.number(entry.index);
  mixer.number(entry.term);
  if (entry.kind === 'membership') mixer.membership(entry.membership);
  if (entry.kind === 'command') {
    mixer.value(entry.command);
    mixer.number(entry.bytes);
  }
  return mixer.digest;
}

export function fingerprintOfCommand(command: unknown): number {
  const mixer = new Mixer();
  mixer.value(command);
  return mixer.digest;
}

export function fingerprintOfData(data: Uint8Array): number {
  const mixer = new Mixer();
  mixer.bytes(data);
  return mixer.digest;
}

/**
 * Hashes a message. For its log entries, only the index and term are included; history.ts checks their content on
 * arrival.
 */
export function fingerprintOfMessage(message: MessageView): number {
  const mixer = new Mixer();
  const { kind } = message;
  // The first letter and the length of a message kind identify it uniquely, so hash only those.
  mixer.number(256 * kind.length + kind.charCodeAt(0));
  mixer.text(message.from);
  mixer.text(message.to);
  mixer.number(message.term);
  mixContent(mixer, message);
  return mixer.digest;
}

function mixContent(mixer: Mixer, message: MessageView): void {
  switch (message.kind) {
    case 'voteRequest':
      mixer.value(message.isTransfer);
      mixer.number(message.lastLogIndex);
      return mixer.number(message.lastLogTerm);
    case 'preVoteRequest':
      mixer.number(message.round);
      mixer.number(message.lastLogIndex);
      return mixer.number(message.lastLogTerm);
    case 'preVoteResponse':
      mixer.number(message.round);
      return mixer.value(message.granted);
    case 'voteResponse':
      mixer.value(message.granted);
      mixer.number(message.lastLogIndex);
      return mixer.number(message.lastLogTerm);
    case 'appendRequest':
      for (const { index, term } of message.entries) {
        mixer.number(index);
        mixer.number(term);
      }
      mixer.number(message.prevIndex);
      mixer.number(message.prevTerm);
      mixer.number(message.commitIndex);
      mixer.number(message.round);
      return mixer.number(message.electionTicks);
    case 'heartbeatRequest':
      mixer.number(message.commitIndex);
      mixer.number(message.round);
      return mixer.number(message.electionTicks);
    case 'heartbeatResponse':
      mixer.number(message.round);
      mixer.number(message.matchIndex);
      return mixer.number(message.priority);
    case 'commitHint':
      mixer.number(message.commitIndex);
      return mixer.number(message.electionTicks);
    case 'snapshotRequest':
      mixer.number(message.round);
      mixer.snapshot(message.snapshot);
      mixer.number(message.offset);
      mixer.bytes(message.data);
      return mixer.value(message.isLast);
    case 'readIndexRequest':
      return mixer.number(message.sequence);
    case 'readIndexResponse':
      mixer.number(message.sequence);
      return mixer.value(message.index);
    case 'appendResponse':
      mixer.number(message.round);
      if (message.result.kind === 'accepted') return mixer.number(message.result.matchIndex);
      return mixer.value(message.result);
    case 'snapshotResponse':
      mixer.number(message.round);
      mixer.number(message.snapshotIndex);
      mixer.number(message.offset);
      return mixer.value(message.result);
    case 'newerTerm':
    case 'timeoutNow':
      return;
  }
}

/** Tests for a Uint8Array. Unlike `instanceof`, this also works for arrays from another JavaScript realm. */
const isUint8Array = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array';
