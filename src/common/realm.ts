/**
 * Type checks that also accept values of another realm.
 *
 * Jest and Vitest's vm pools load this package in a `node:vm` context, which has its own `Object`, `Error` and other
 * built-in classes. `instanceof` fails there for what Node.js creates, such as system errors, Buffers and the results
 * of `structuredClone`. This module avoids `node:util/types`, because it must also load in a browser.
 */

const hasTag = (value: unknown, tag: string): boolean =>
  typeof value === 'object' && Object.prototype.toString.call(value) === tag;

export const isError = (value: unknown): value is Error =>
  value instanceof Error ||
  hasTag(value, '[object Error]') ||
  hasTag(value, '[object DOMException]');

export const isUint8Array = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array ||
  (ArrayBuffer.isView(value) && hasTag(value, '[object Uint8Array]'));

export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || hasTag(value, '[object Map]');

export const isSet = (value: unknown): value is Set<unknown> =>
  value instanceof Set || hasTag(value, '[object Set]');

export const isDate = (value: unknown): value is Date =>
  value instanceof Date || hasTag(value, '[object Date]');

/** Whether `value` is a native promise from any realm. Returns false for other thenables. */
export const isNativePromise = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise || (!(value instanceof Object) && hasTag(value, '[object Promise]'));

/** Whether `value` is the `Object.prototype` of any realm. */
export const isObjectPrototype = (value: object): boolean =>
  value === Object.prototype ||
  (Object.getPrototypeOf(value) === null && Object.hasOwn(value, 'isPrototypeOf'));

/** Whether `value` is an object literal of any realm, or has no prototype. */
export function hasPlainPrototype(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || isObjectPrototype(prototype);
}
