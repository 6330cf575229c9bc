/**
 * An *incarnation* lasts from one start of a node to the next. Each incarnation has a random number, and its request
 * sequence numbers start at `incarnation * sequencesPerIncarnation`. A response to a request sent before a restart is
 * therefore not mistaken for a response to a new request.
 */

import { nextInteger, type Random } from './random.ts';

export const sequencesPerIncarnation: number = 2 ** 20;

/** Incarnation numbers are below this limit, so that request sequence numbers have at most 15 digits. */
export const incarnations: number = 2 ** 29;

export function randomIncarnation(random: Random): number {
  return nextInteger(random, 0, incarnations);
}
