/**
 * Copies bytes that may be kept for long, into memory of their own. `Buffer.from` would return a slice of Node's shared
 * pool, which keeps 64 KiB alive.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Whether these bytes are a small slice of Node's pool, or of another buffer that is as large. */
export const isPooled = ({ length, buffer }: Uint8Array): boolean =>
  length < Buffer.poolSize / 2 && buffer.byteLength >= Buffer.poolSize;
