/** What clients ask in any workload, and how it ended, in the terms of histories. */

import type { Json } from '../../../machine/json.ts';

/** What a client is about to do. */
export interface ClientOperation {
  readonly f: string;
  /** Null where a workload has no keys. */
  readonly key: Json;
  /** The value to write or add; null where there is none. */
  readonly value: Json;
  /** Asked when faults have ended and a quiet time has passed. */
  readonly final?: true;
}

/**
 * How an operation ended. `ok`: it happened, with this value; without a value, with the value of
 * the request. `fail`: it did not happen and never will. `info`: unknown, and it may still happen
 * at any time.
 */
export type Completion =
  | { readonly type: 'ok'; readonly value?: Json }
  | {
      readonly type: 'fail' | 'info';
      readonly error: string | readonly [code: number, text: string];
    };
