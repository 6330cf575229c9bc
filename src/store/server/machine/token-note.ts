/** The request of the command that tells all members of a new token: see auth/tokens.ts. */

import { int, text } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';

export interface TokenNote {
  readonly user: string;
  /** See `Identity`. The token ends when the user gets another password. */
  readonly since: number;
  readonly digest: string;
}

export const tokenNote: MessageType<TokenNote> = new MessageType({
  user: text(1),
  since: int(2),
  digest: text(3),
});
