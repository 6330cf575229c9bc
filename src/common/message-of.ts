/** Converts errors to text. */

import { isError } from './realm.ts';
import { withErrnoName } from './system-remedy.ts';

/**
 * The message of anything that was thrown. An AggregateError often has no message of its own, for
 * example when all addresses of a host have failed. It then gets the messages of its causes.
 */
export function messageOf(error: unknown): string {
  if (!isError(error)) return String(error);
  if (!isAggregate(error)) return withErrnoName(error.message || error.name, error);
  const causes = [...new Set(error.errors.map(messageOf))].join('; ');
  return [error.message, causes].filter((text) => text !== '').join(': ') || error.name;
}

/** Anything that was thrown, as an Error. */
export const errorOf = (thrown: unknown): Error =>
  isError(thrown) ? thrown : new Error(String(thrown));

/** The stack trace of anything that was thrown, or else its message. */
export function stackOf(error: unknown): string {
  return isError(error) ? withErrnoName(error.stack ?? error.message, error) : String(error);
}

const isAggregate = (error: Error): error is AggregateError =>
  error instanceof AggregateError ||
  (error.name === 'AggregateError' && 'errors' in error && Array.isArray(error.errors));
