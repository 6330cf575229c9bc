/** The unit sent over one link: a direct message, a relayed message, or a link probe message. */

import type { NodeId } from '../../raft/index.ts';
import type { ProbeMessage } from './link-probe.ts';

/** A packet on one link. `Payload` is an encoded message, which relay nodes forward without validating it. */
export type Packet<Payload> =
  | { readonly kind: 'direct'; readonly payload: Payload }
  | RelayedPacket<Payload>
  | { readonly kind: 'probe'; readonly probe: ProbeMessage };

/** A message that travels through other nodes. */
export interface RelayedPacket<Payload> {
  readonly kind: 'relayed';
  /** The sender of the message. */
  readonly origin: NodeId;
  /** A sequence number assigned by `origin`, for deduplication. */
  readonly number: number;
  /** The remaining hops, ending with the destination. Empty at the destination. */
  readonly path: readonly NodeId[];
  /** The message, as `origin` has encoded it. */
  readonly payload: Payload;
}
