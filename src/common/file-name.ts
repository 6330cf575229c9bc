/** Encodes a string as a unique file name that cannot escape its directory. */
export function fileName(name: string): string {
  return encodeURIComponent(name).replace(/^\.+$/, (dots) => '%2E'.repeat(dots.length));
}
