/** Checks whether JSON can represent an object or an array, apart from the values in it. */

import { isObjectPrototype } from './realm.ts';

/**
 * Describes a plain object or an array if `JSON.stringify` would omit one of its own properties, whatever their values
 * are. Returns null otherwise. An array must not have holes.
 */
export function describeLostProperty(container: object): string | null {
  const isArray = Array.isArray(container);
  if (Object.getOwnPropertySymbols(container).length > 0)
    return `${isArray ? 'an array' : 'an object'} with a symbol key`;
  if (isArray) {
    // Listing the keys of a long array takes ten times as long as listing its values.
    if (Object.values(container).length <= container.length) return null;
    return `an array with the property ${JSON.stringify(Object.keys(container).at(-1))}`;
  }
  const names = Object.getOwnPropertyNames(container);
  if (names.length === Object.keys(container).length) return null;
  const name = names.find((it) => !Object.prototype.propertyIsEnumerable.call(container, it));
  return `an object with the non-enumerable property ${JSON.stringify(name)}`;
}

/** Whether a value is an array or an object literal of any realm, or an object without a prototype. */
export function isPlainContainer(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  // `Array.prototype` is an array, but the prototype of a subclass is not.
  if (Array.isArray(value)) return Array.isArray(prototype);
  return prototype === null ? !JSON.isRawJSON(value) : isObjectPrototype(prototype);
}
