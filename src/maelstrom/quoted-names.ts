/**
 * Caches the JSON-quoted names of nodes and clients. There are few names, and each appears in thousands of messages.
 * Without the cache, quoting `src` and `dest` takes half as long as serializing the message body.
 */

const cache = new Map<string, string>();

/** Bounds the cache, because clients can use arbitrarily many names. */
const maxCachedNames = 1000;
const maxCachedNameLength = 32;

export function quoteName(name: string): string {
  const quoted = cache.get(name);
  return quoted ?? addToCache(name, JSON.stringify(name));
}

function addToCache(name: string, quoted: string): string {
  if (name.length > maxCachedNameLength) return quoted;
  if (cache.size >= maxCachedNames) cache.clear();
  cache.set(name, quoted);
  return quoted;
}
