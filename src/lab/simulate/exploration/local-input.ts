/** The inputs that the model checker can give to a node. */

import type { Message, NodeId } from '../../../raft/index.ts';

/** The inputs of a node other than messages. */
export type LocalAction =
  /** The election timeout expires. For a leader, this means that it has not heard from a quorum. */
  | { readonly kind: 'timeout' }
  | { readonly kind: 'heartbeat' }
  /** A leader treats the messages it has sent as lost. */
  | { readonly kind: 'resend' }
  /** A leadership transfer has timed out. */
  | { readonly kind: 'abandon' }
  /** The node loses its memory and its pending writes, and restarts from its disk. */
  | { readonly kind: 'crash' }
  /** The oldest pending write becomes durable. */
  | { readonly kind: 'sync' }
  /** The pending snapshot becomes durable, and the entries that it covers may be removed. */
  | { readonly kind: 'saveSnapshot' }
  | { readonly kind: 'propose'; readonly request: number }
  | { readonly kind: 'read'; readonly request: number }
  | { readonly kind: 'transfer'; readonly request: number; readonly target: NodeId }
  | {
      readonly kind: 'change';
      readonly request: number;
      readonly voters: readonly NodeId[];
      readonly learners: readonly NodeId[];
    };

export type LocalInput = LocalAction | { readonly kind: 'receive'; readonly message: ModelMessage };

/** A Raft message in a model. Snapshot data is omitted, because it never varies. */
export type ModelMessage = Message<number>;
