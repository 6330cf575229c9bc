/** Why a member does not start, for programs. */

import { messageOf } from '../../common/message-of.ts';
import type { StoreOptions } from './options.ts';
import { adviceInOptions, faultInOptions } from './wording.ts';

/** The first that fits counts. Only the text of an error leaves the member's thread. */
const codes: readonly (readonly [message: RegExp, code: string])[] = [
  [/: it is in use by /, 'DIRECTORY_IN_USE'],
  [/ is damaged: /, 'DIRECTORY_DAMAGED'],
  [
    /it is the directory of node | belongs to the member at |would lead alone/,
    'DIRECTORY_MISMATCH',
  ],
  [/and its data directory is empty/, 'DIRECTORY_LOST'],
  [/ was removed from the cluster: /, 'MEMBER_REMOVED'],
  [/^the cluster has no member at /, 'MEMBER_NOT_ADDED'],
  [/^no member of \S+ answers|^the members have no leader/, 'NO_MAJORITY'],
  [/ is too old for the cluster |this version knows those up to /, 'VERSION_TOO_OLD'],
  [/^the code of the member is missing/, 'BUNDLED'],
  [/^the member has stopped$/, 'STOPPED'],
];

function codeOf(message: string): string {
  const [, own] = codes.find(([pattern]) => pattern.test(message)) ?? [];
  // Node.js puts the code of the system into each message, as in "listen EADDRINUSE: address already in use".
  const [, ofSystem] = /\b(E[A-Z_]{2,})(?=: | [\w.-]+(?:\.|$))/.exec(message) ?? [];
  return own ?? ofSystem ?? 'FAILED';
}

/** The error with its `code`, and with a message that names options. */
export function startError(error: unknown, options: StoreOptions<unknown>): Error {
  const message = messageOf(error);
  if (error instanceof TypeError) return new TypeError(faultInOptions(message, options));
  return Object.assign(new Error(adviceInOptions(message, options, null)), {
    code: codeOf(message),
  });
}
