/** The payload of the lease expiry command. */

import { int, long, repeated } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';

/**
 * Proposed by the leader of `term` to expire leases. With no IDs, it announces that this leader now tracks lease
 * deadlines.
 *
 * The last field is for leases/lease-ages.ts, and does not affect the replicated state.
 */
export interface LeaseExpiry {
  readonly term: number;
  readonly ids: readonly bigint[];
  /** Long leases that clients are renewing. */
  readonly renewed: readonly bigint[];
}

export const leaseExpiry: MessageType<LeaseExpiry> = new MessageType({
  term: int(1),
  ids: repeated(long(2)),
  renewed: repeated(long(3)),
  // Field 4 is reserved, because stored logs contain it.
});
