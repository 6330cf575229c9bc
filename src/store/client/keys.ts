/** Which keys a request means. */

import { afterPrefix } from '../api/prefix.ts';
import { toByteString } from './codecs.ts';

/** One key, all keys that begin with a text, or those from one on and before another. */
export type Keys =
  | string
  | { readonly prefix: string }
  | { readonly from: string; readonly to?: string };

/** The keys in a request of etcd's API. */
export function keysOf(keys: Keys): { readonly key: string; readonly rangeEnd: string } {
  if (typeof keys === 'string') return { key: toByteString(keys), rangeEnd: '' };
  if ('prefix' in keys) {
    const key = toByteString(keys.prefix);
    return { key: key || '\0', rangeEnd: afterPrefix(key) ?? '\0' };
  }
  const { from, to } = keys;
  // An empty end would mean the first key alone.
  const rangeEnd = to === undefined ? '\0' : toByteString(to || from);
  return { key: toByteString(from) || '\0', rangeEnd };
}
