/**
 * Caches the JSON-quoted names of nodes and clients. There are few names, and each appears in thousands of messages.
 * Without the cache, quoting `src` and `dest` takes half as long as serializing the message body.
 */

const known = new Map<string, string>();

/** Bounds the cache, because clients can use arbitrarily many names. */
const maxKnown = 1000;
const maxKnownLength = 32;

export function quoteName(name: string): string {
  const quoted = known.get(name);
  return quoted ?? remember(name, JSON.stringify(name));
}

function remember(name: string, quoted: string): string {
  if (name.length > maxKnownLength) return quoted;
  if (known.size >= maxKnown) known.clear();
  known.set(name, quoted);
  return quoted;
}
