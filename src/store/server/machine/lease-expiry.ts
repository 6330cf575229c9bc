/** The payload of the lease expiry command. */

import { bool, int, long, repeated } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';

/**
 * Proposed by the leader of `term` to expire leases. With no IDs, it announces that this leader now tracks lease
 * deadlines.
 *
 * The last two fields are for leases/lease-ages.ts, and do not affect the replicated state.
 */
export interface LeaseExpiry {
  readonly term: number;
  readonly ids: readonly bigint[];
  /** Long leases that clients are renewing. */
  readonly renewed: readonly bigint[];
  /** Always set. Without it, a member that runs 0.7.0 resets all lease ages when this leader's term ends. */
  readonly logsRenewals: boolean;
}

export const leaseExpiry: MessageType<LeaseExpiry> = new MessageType({
  term: int(1),
  ids: repeated(long(2)),
  renewed: repeated(long(3)),
  logsRenewals: bool(4),
});
