import { isDate, isMap, isSet } from '../../../common/realm.ts';

/** Whether two plain values are equal: numbers, strings, arrays, objects, bytes, dates, maps and sets. */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a.constructor === Object && b.constructor === Object) return hasSameFields(a, b);
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  if (isCollection(a) || isCollection(b)) {
    return isCollection(a) && isCollection(b) && isSameValue([...a], [...b]);
  }
  // Dates have no enumerable fields, so compare their timestamps.
  if (isDate(a) || isDate(b)) {
    return isDate(a) && isDate(b) && Object.is(a.getTime(), b.getTime());
  }
  return hasSameFields(a, b);
}

function hasSameFields(a: object, b: object): boolean {
  const names = Object.keys(a);
  const others = Object.keys(b);
  return (
    names.length === others.length &&
    names.every(
      (name, at) =>
        (name === others[at] || Object.hasOwn(b, name)) &&
        isSameValue((a as Fields)[name], (b as Fields)[name]),
    )
  );
}

type Fields = { readonly [name: string]: unknown };

function isCollection(value: object): value is Map<unknown, unknown> | Set<unknown> {
  return isMap(value) || isSet(value);
}
