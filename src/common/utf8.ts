/** V8 keeps arrays of up to this many bytes in its heap, where they cost little. */
const shortBytes = 64;

/** The same as `TextEncoder`, which allocates memory outside the heap even for a short string. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortBytes) return new TextEncoder().encode(text);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 127) return new TextEncoder().encode(text);
    bytes[at] = code;
  }
  return bytes;
}
