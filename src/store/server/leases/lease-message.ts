/** The messages between members about the TTLs of leases. */

import { bool, int, long, repeated } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';

/** A request to the leader, or the response, which echoes the request's `number`. */
export interface LeaseMessage {
  readonly number: number;
  readonly isAnswer: boolean;
  readonly isRenewal: boolean;
  readonly ids: readonly bigint[];
  /** The remaining TTL of each lease in `ids`, in seconds. */
  readonly times: readonly number[];
  /** The sender's term. */
  readonly term: number;
  /** The granted TTL of each lease, in seconds. Empty in renewal responses. */
  readonly ttls: readonly number[];
  /** In a response, the revision of the state that the leader has read. */
  readonly revision: number;
}

export const leaseMessage: MessageType<LeaseMessage> = new MessageType({
  number: int(1),
  isAnswer: bool(2),
  isRenewal: bool(3),
  ids: repeated(long(4)),
  times: repeated(int(5)),
  term: int(6),
  ttls: repeated(int(7)),
  revision: int(8),
});
