/** Keys with their values, as programs see them. */

import type { KeyValue } from '../api/kv.ts';
import { type Codec, fromByteString } from './codecs.ts';

/** A key with its value, and the revisions that have made it. */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** The revision that has created the key. */
  readonly createRevision: number;
  /** The revision of the last put. */
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
}

export function toEntry<Value>(codec: Codec<Value>, kv: KeyValue): Entry<Value> {
  const { key, createRevision, modRevision, version } = kv;
  const value = fromStored(codec, kv);
  return { key: fromByteString(key), value, createRevision, modRevision, version };
}

export const fromStored = <Value>(codec: Codec<Value>, { value }: KeyValue): Value =>
  codec.decode(Buffer.from(value, 'latin1'));

/** A value in the form that requests have. */
export const toStored = <Value>(codec: Codec<Value>, value: Value): string =>
  Buffer.from(codec.encode(value)).toString('latin1');
