/** The request of the command that ends leases. */

import { int, long, repeated } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';

/** The leader of a term expires leases. With no ids, it only announces that it has taken over their timing. */
export interface LeaseExpiry {
  readonly term: number;
  readonly ids: readonly bigint[];
}

export const leaseExpiry: MessageType<LeaseExpiry> = new MessageType({
  term: int(1),
  ids: repeated(long(2)),
});
