/** The request of the command that announces a new token to all members: see auth/tokens.ts. */

import { int, text } from '../../../rpc/protobuf/fields.ts';
import { MessageType } from '../../../rpc/protobuf/message-type.ts';

export interface TokenNote {
  readonly user: string;
  /** See `Identity`. The token becomes invalid when the user's password changes. */
  readonly since: number;
  readonly digest: string;
}

export const tokenNote: MessageType<TokenNote> = new MessageType({
  user: text(1),
  since: int(2),
  digest: text(3),
});
