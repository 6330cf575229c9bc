/** The inputs of a node in a small world. */

import type { Message, NodeId } from '../../../raft/index.ts';

/** The inputs of a node other than messages. */
export type LocalAction =
  /** The node heard from no leader for too long; or, as leader, from no quorum of followers. */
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

export type LocalInput = LocalAction | { readonly kind: 'receive'; readonly message: SmallMessage };

/** A message without the bytes of a snapshot, which are always the same. */
export type SmallMessage = Message<number>;
