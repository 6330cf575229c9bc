/** Returns the interned copy of a string. V8 compares interned strings by address, which is faster. */
export function interned(text: string): string {
  return Object.keys({ __proto__: null, [text]: true })[0] as string;
}
