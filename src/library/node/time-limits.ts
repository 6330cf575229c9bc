/** Computes the timeouts of operations. */

import type { Replica } from '../../replica/index.ts';
import { defaultTimeoutMs } from '../node-options.ts';

/** The time limits of an operation: see `ClusterReplica.submit`. */
export interface TimeLimits {
  readonly timeoutMs: number;
  readonly limitMs: number;
}

/** The part of the default timeout that allows for queueing and disk latency. */
const processingAllowanceMs = 4000;

/** While large messages are in transit on slow links, the default timeout is extended up to this limit. */
const maxDefaultTimeoutMs = 60_000;

/**
 * Returns the timeouts of an operation. An explicit timeout is used as given. The default adapts to network latency,
 * and leaves time for two elections.
 */
export function timeLimits(
  explicitMs: number | undefined,
  replica: Pick<Replica<never, never, never>, 'responseTimeoutMs'>,
): TimeLimits {
  if (explicitMs !== undefined) return { timeoutMs: explicitMs, limitMs: explicitMs };
  return {
    timeoutMs: Math.max(defaultTimeoutMs, processingAllowanceMs + 2 * replica.responseTimeoutMs()),
    limitMs: maxDefaultTimeoutMs,
  };
}
