/**
 * A *life* is the time from one start of a node to the next: an incarnation. Each life draws a
 * random number, and numbers its requests from `life * numbersPerLife` on. So the node does not
 * mistake a response to a request from before a restart for a response to a new one.
 */

import { nextInteger, type Random } from './random.ts';

export const numbersPerLife: number = 2 ** 20;

/** Draws the number of a life. It is below 2 ** 29, so that request numbers have at most 15 digits. */
export function drawLife(random: Random): number {
  return nextInteger(random, 0, 2 ** 29);
}
