/** Finds errors that reveal the value of a register. */

/** What a definite failure says about the register at some time while the operation ran. */
export type Observation = 'precondition-failed' | 'key-does-not-exist';

/**
 * What an error tells, by Maelstrom's code or name: 22, precondition-failed, a cas found a value
 * other than the one it expected; 20, key-does-not-exist, there was no value. Any other error tells
 * nothing.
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
 * What an event's error reveals about the register. The bench writes the code of an error, and Maelstrom its name, such
 * as `:precondition-failed`: alone, or before a text.
 */
export function observationIn(error: unknown): Observation | undefined {
  const first: unknown = Array.isArray(error) ? error[0] : error;
  if (typeof first === 'number') return observationOf(first);
  return typeof first === 'string' ? observationOf(first.replace(/^:/, '')) : undefined;
}

/** Whether an error is an answer of the register itself: there is another value, or no such key. */
export function isAnswerOfRegister(error: unknown): boolean {
  return observationIn(error) !== undefined;
}
