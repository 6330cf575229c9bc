/** Encodes a name as a file name, different for each name, that never leaves its directory. */
export function fileName(name: string): string {
  return encodeURIComponent(name).replace(/^\.+$/, (dots) => '%2E'.repeat(dots.length));
}
