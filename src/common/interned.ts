/** The same text, as V8 keeps literals and the names of fields. It compares those by their address. */
export function interned(text: string): string {
  return Object.keys({ __proto__: null, [text]: true })[0] as string;
}
