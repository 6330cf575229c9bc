/** A node's report on the results of the commands between two checkpoints. Any different result is evidence. */

import { isDate, isMap, isSet } from '../../common/realm.ts';
import { maxJsonDepth } from '../../machine/json.ts';
import type { Evidence } from './checkpoint.ts';
import {
  contradict,
  type Digest,
  DigestBuilder,
  type Field,
  hashOfCharacters,
  hashOfSequence,
  maxVisits,
  mix,
  rootName,
  totalName,
} from './digest.ts';

export const resultEvidence: Evidence<Digest> = {
  subject: 'command results',
  agree: (a, b) => !contradict(a, b),
  refutes: ([reference], report) => reference !== undefined && contradict(reference, report),
  differ: () => false,
  hashOf: (digest) => (hashOfSequence(String(digest)) >>> 0).toString(16),
};

/** Computes the digest of a sequence of results. */
export class ResultHasher {
  readonly #builder: DigestBuilder;
  /** False if a result is unknown, or cannot be hashed. */
  #isKnown: boolean;
  #total: Field = { count: 0, hash: 0 };
  #salt = 0;
  #visits = 0;

  /** @param digest that of the earlier results in the sequence */
  constructor(digest: Digest | null = []) {
    this.#builder = new DigestBuilder(digest ?? []);
    this.#isKnown = digest !== null;
  }

  get digest(): Digest | null {
    return this.#isKnown ? this.#builder.digest : null;
  }

  /** Adds the decoded result of the command at a log index. Returns the number of its properties, at any depth. */
  add(result: unknown, index: number): number {
    this.#salt = mix(index);
    this.#visits = 0;
    this.#total = this.#builder.count(totalName);
    const countBefore = this.#total.count;
    this.#isKnown &&= this.#visitProperty(result, rootName, 0);
    return this.#isKnown ? this.#total.count - countBefore : Number.NaN;
  }

  #visitProperty(value: unknown, name: number, depth: number): boolean {
    this.#total.count++;
    return this.#visit(value, name, this.#builder.count(name), depth);
  }

  /** Returns false if the value is circular. */
  #visit(value: unknown, name: number, field: Field, depth: number): boolean {
    if (depth > maxJsonDepth || ++this.#visits > maxVisits) return false;
    if (value === null || value === undefined) return true;
    const hash = mix(this.#salt ^ name ^ hashOf(value));
    field.hash = (field.hash + hash) | 0;
    this.#total.hash = (this.#total.hash + hash) | 0;
    if (typeof value !== 'object' || ArrayBuffer.isView(value)) return true;
    if (Array.isArray(value) || isMap(value) || isSet(value)) {
      for (const item of value) if (!this.#visit(item, name, field, depth + 1)) return false;
      return true;
    }
    return Object.keys(value).every((key) =>
      this.#visitProperty(Reflect.get(value, key), hashOfSequence(key) | 1, depth + 1),
    );
  }
}

/** Hashes a value without its members. */
function hashOf(value: unknown): number {
  if (typeof value === 'string') return hashOfCharacters(value);
  if (typeof value !== 'object') return hashOfSequence(String(value));
  if (isDate(value)) return hashOf(value.getTime());
  if (!ArrayBuffer.isView(value)) return -1;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return hashOfCharacters(bytes.toString('latin1'));
}
