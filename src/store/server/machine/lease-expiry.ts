/** The request of the command that ends leases. */

import { int, long, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';

/** The leader of a term ends leases, or only announces that it counts their time. */
export interface LeaseExpiry {
  readonly term: number;
  readonly ids: readonly bigint[];
}

export const leaseExpiry: MessageType<LeaseExpiry> = new MessageType({
  term: int(1),
  ids: repeated(long(2)),
});
