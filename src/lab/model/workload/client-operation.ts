/** Client operations and their completions, in the form that histories use for every workload. */

import type { Json } from '../../../machine/json.ts';

/** An operation that a client is about to invoke. */
export interface ClientOperation {
  readonly f: string;
  /** Null where a workload has no keys. */
  readonly key: Json;
  /** The value to write or add; null where there is none. */
  readonly value: Json;
  /** Set if the operation is invoked after the faults have ended and the recovery period has passed. */
  readonly final?: true;
}

/**
 * How an operation ended. `ok`: it took effect, and `value` is its result, which defaults to the request's value.
 * `fail`: it did not take effect and never will. `info`: the outcome is unknown, and it may still take effect.
 */
export type Completion =
  | { readonly type: 'ok'; readonly value?: Json }
  | {
      readonly type: 'fail' | 'info';
      readonly error: string | readonly [code: number, text: string];
    };
