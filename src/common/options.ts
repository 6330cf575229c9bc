/**
 * Checks options for misspelt names, which would otherwise be ignored without a warning.
 *
 * Extra properties are allowed, because a program may pass its whole configuration object. An unknown property is
 * rejected only if its name resembles an option that was not given, and its value has that option's type.
 */

import { isObjectPrototype } from './realm.ts';

const kinds = {
  text: 'a string',
  number: 'a number',
  boolean: 'true or false',
  function: 'a function',
  list: 'an array',
  object: 'an object',
} as const;

/** The expected type of an option's value. `any` skips the type check in this module. */
export type Kind = keyof typeof kinds | 'any';

/** The type of every option. The compiler checks that none is missing, and that one that may be null is `any`. */
export type OptionKinds<Options> = {
  readonly [Name in keyof Options]-?: null extends Options[Name] ? 'any' : Kind;
};

/** The types of options, derived from an object that has them all, such as the defaults. */
export function inferOptionKinds<Options extends object>(all: Options): OptionKinds<Options> {
  const entries = Object.entries(all).map(([name, value]) => [name, kindOf(value)]);
  return Object.fromEntries(entries) as OptionKinds<Options>;
}

/**
 * @param functionName the name of the function that takes the options, such as `startNode`, for error messages
 * @throws TypeError naming an option that is misspelt or has a value of the wrong type
 */
export function checkOptionTypes<Options extends object>(
  functionName: string,
  options: Options,
  known: OptionKinds<Options>,
): void {
  if (kindOf(options) !== 'object' || isPromise(options)) {
    const names = Object.keys(known).slice(0, 5).join(', ');
    throw new TypeError(
      `${functionName} needs options: { ${names} }, not ${describeValue(options)}`,
    );
  }
  const values = options as { readonly [name: string]: unknown };
  const kindsOf = known as { readonly [name: string]: Kind };
  for (const name of memberNames(options)) {
    const value = values[name];
    if (value === undefined) continue;
    const kind = Object.hasOwn(kindsOf, name) ? kindsOf[name] : undefined;
    if (kind === undefined) {
      const isCandidate = (option: string): boolean =>
        values[option] === undefined && isOfKind(value, kindsOf[option] ?? 'any');
      const suggestion = closestName(name, Object.keys(kindsOf).filter(isCandidate));
      if (suggestion === null) continue;
      throw new TypeError(`${functionName}: unknown option ${name}: did you mean ${suggestion}?`);
    }
    if (kind === 'any' || isOfKind(value, kind)) continue;
    throw new TypeError(
      `${functionName}: ${name} must be ${kinds[kind]}, not ${describeValue(value)}`,
    );
  }
}

/**
 * Like `checkOptionTypes`, for options that are all optional. It also rejects an object that has only unknown properties,
 * because the caller evidently expected them to have an effect.
 */
export function checkOptionalOptions<Options extends object>(
  functionName: string,
  options: Options,
  known: OptionKinds<Options>,
): void {
  checkOptionTypes(functionName, options, known);
  const [first] = Object.entries(options).find(([, value]) => value !== undefined) ?? [];
  const names = Object.keys(known);
  if (first === undefined || names.some((name) => name in options)) return;
  throw new TypeError(
    `${functionName}: unknown option ${first}: its options are { ${names.join(', ')} }`,
  );
}

export const isPromise = (value: unknown): boolean =>
  typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';

/** Lists an object's own and inherited property names. Callbacks in an options object may be class methods. */
export function memberNames(value: object): readonly string[] {
  const names = new Set<string>();
  for (
    let part = value;
    part !== null && !isObjectPrototype(part);
    part = Object.getPrototypeOf(part)
  ) {
    for (const name of Object.getOwnPropertyNames(part)) names.add(name);
  }
  names.delete('constructor');
  return [...names];
}

function isOfKind(value: unknown, kind: Kind): boolean {
  return kind === 'any' || kindOf(value) === kind;
}

function kindOf(value: unknown): Kind {
  if (Array.isArray(value)) return 'list';
  if (typeof value === 'string') return 'text';
  if (typeof value === 'object') return value === null ? 'any' : 'object';
  return (typeof value) in kinds ? (typeof value as Kind) : 'any';
}

/** Describes a value for an error message. */
export function describeValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 100));
  if (typeof value === 'function')
    return value.name === '' ? 'a function' : `the function ${value.name}`;
  if (typeof value !== 'object' || value === null) return String(value);
  if (isPromise(value)) return 'a promise: is an await missing?';
  return Array.isArray(value)
    ? 'an array'
    : `an object with ${Object.keys(value).slice(0, 5).join(', ') || 'no properties'}`;
}

/** The known name that was probably meant, or null when none is similar. */
export function closestName(name: string, known: readonly string[]): string | null {
  const close = known.filter((one) => isMisspelling(name, one));
  return close.sort((a, b) => editDistance(name, a) - editDistance(name, b))[0] ?? null;
}

/** Matches a unit suffix in a lower-cased option name, such as `ms` in `timeoutms`. */
const units = /(ms|millis|milliseconds|sec|secs|seconds|minutes|bytes|kb|mb|ticks)$/;

function isMisspelling(name: string, known: string): boolean {
  const [a, b] = [name, known].map((one) => one.toLowerCase().replaceAll(/[^a-z0-9]/g, ''));
  if (a === undefined || b === undefined || a === '' || a[0] !== b[0]) return false;
  if (a === b || a.replace(units, '') === b.replace(units, '')) return true;
  return b.length >= 4 && editDistance(a, b) <= (b.length >= 8 ? 2 : 1);
}

/** The number of insertions, deletions, substitutions and adjacent transpositions that change `a` into `b`. */
function editDistance(a: string, b: string): number {
  let before: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let row = 1; row <= a.length; row++) {
    const next = [row];
    for (let at = 1; at <= b.length; at++) {
      const isSame = a[row - 1] === b[at - 1];
      const replaced = (last[at - 1] ?? 0) + (isSame ? 0 : 1);
      const minCost = Math.min(replaced, (last[at] ?? 0) + 1, (next[at - 1] ?? 0) + 1);
      const isSwapped = row > 1 && at > 1 && a[row - 1] === b[at - 2] && a[row - 2] === b[at - 1];
      next.push(isSwapped ? Math.min(minCost, (before[at - 2] ?? 0) + 1) : minCost);
    }
    [before, last] = [last, next];
  }
  return last[b.length] ?? 0;
}
