/** An error in a script. The message says what is wrong, and which words would be valid. */
export class ScriptError extends Error {
  override readonly name: string = 'ScriptError';
}

/** Looks up a word of a script in a table. Ignores inherited properties such as `toString`. */
export function lookUp<T>(table: { readonly [name: string]: T }, name: string): T | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

export function ensure(condition: boolean, message: string): asserts condition {
  if (!condition) throw new ScriptError(message);
}
