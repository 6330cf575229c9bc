/** Recognizes the errors that reveal something about a register's value. */

/** What a failed read or compare-and-set reveals about the register: its value was different, or it did not exist. */
export type Observation = 'precondition-failed' | 'key-does-not-exist';

/**
 * Maps a Maelstrom error code or name to an observation. Error 22 (precondition-failed) means that a cas found an
 * unexpected value, and error 20 (key-does-not-exist) that there was no value. Other errors reveal nothing.
 */
export function observationOf(codeOrName: number | string): Observation | undefined {
  switch (codeOrName) {
    case 22:
    case 'precondition-failed':
      return 'precondition-failed';
    case 20:
    case 'key-does-not-exist':
      return 'key-does-not-exist';
    default:
      return undefined;
  }
}

/**
 * Extracts the observation from an event's error. The harness records the error code, and Maelstrom its name, such as
 * `:precondition-failed`. A message may follow either.
 */
export function observationIn(error: unknown): Observation | undefined {
  const first: unknown = Array.isArray(error) ? error[0] : error;
  if (typeof first === 'number') return observationOf(first);
  return typeof first === 'string' ? observationOf(first.replace(/^:/, '')) : undefined;
}

/** Whether an error is a valid answer about the register's state: a compare-and-set mismatch or a missing key. */
export function isNegativeReply(error: unknown): boolean {
  return observationIn(error) !== undefined;
}
