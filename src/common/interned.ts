/** The interned copy of a text. V8 compares interned texts by their address, which is faster. */
export function interned(text: string): string {
  return Object.keys({ __proto__: null, [text]: true })[0] as string;
}
