/**
 * An *incarnation* lasts from one start of a node to the next. Each incarnation has a random number, and its request
 * sequence numbers start at `incarnation * sequencesPerIncarnation`. A response to a request sent before a restart is
 * therefore not mistaken for a response to a new request.
 */

import { nextInteger, type Random } from './random.ts';

export const sequencesPerIncarnation: number = 2 ** 20;

/**
 * Picks a random incarnation number below 2 ** 29. Request sequence numbers, which start at a multiple of it, then have
 * at most 15 digits.
 */
export function randomIncarnation(random: Random): number {
  return nextInteger(random, 0, 2 ** 29);
}
