/** V8 stores typed arrays of up to this many bytes on its own heap, where allocation is cheap. */
const shortBytes = 64;

/** Encodes a string as UTF-8. For short ASCII strings, this avoids the off-heap allocation of `TextEncoder`. */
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
