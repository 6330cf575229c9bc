/**
 * How a listener tells a dialer why it is rejected. A `rejection` frame holds a code, a colon and the reason. Version 2
 * of the protocol (0.8.0) knows only the `refused` frame, which holds the reason alone.
 */

import {
  ConnectionError,
  type ConnectionErrorCode,
  connectionErrorCodeOf,
  connectionErrorCodes,
} from '../../../common/connection-error.ts';
import { type Frame, frame } from './frames.ts';
import { sanitizeForLog } from './hello.ts';

/** @param version the protocol version that the dialer claims, or 0 */
export function rejectionFrame(rejection: Error, version: number): Uint8Array {
  if (version < 3) return frame('refused', Buffer.from(rejection.message));
  const code = connectionErrorCodeOf(rejection) ?? '';
  return frame('rejection', Buffer.from(`${code}:${rejection.message}`));
}

/** Parses a `rejection` or `refused` frame. */
export function parseRejection({ kind, body }: Frame): Error {
  const text = Buffer.from(body).toString();
  const reason = sanitizeForLog(kind === 'refused' ? text : text.slice(text.indexOf(':') + 1));
  const code =
    kind === 'refused'
      ? version2Phrases.find(([, pattern]) => pattern.test(reason))?.[0]
      : connectionErrorCodes.find((it) => text.startsWith(`${it}:`));
  return code === undefined ? new Error(reason) : new ConnectionError(code, reason);
}

const orCa = '(?:is not acceptable: its authority "(?:[^"\\\\]|\\\\.)*" )?';

const certificate = (problem: string): RegExp =>
  RegExp(`^the certificate of the caller (?:${problem})`);

/**
 * The reasons that 0.8.0 sends. It also classifies this node's reasons by them. The first match wins, so patterns that
 * begin with an arbitrary node name come last.
 */
const version2Phrases: readonly (readonly [ConnectionErrorCode, RegExp])[] = [
  ['noCertificate', /^the caller has no certificate/],
  ['revoked', certificate('is revoked')],
  ['revocationList', certificate('is refused, because the revocation list')],
  ['commonName', certificate('has a common name that is not allowed')],
  ['allowedHost', certificate('is for no host that is allowed')],
  ['clientAddress', certificate('is not for the address')],
  ['expired', certificate(`${orCa}has expired`)],
  ['notValidYet', certificate(`${orCa}is not valid yet`)],
  ['unacceptable', certificate('is not acceptable')],
  ['unknownCa', certificate('is signed by an authority that is not trusted|cannot be verified')],
  ['purpose', certificate('does not allow clientAuth')],
  ['otherCluster', /^this is the cluster "/],
  ['otherNode', /^this is node /],
  ['version', /^the caller speaks version |^this member's version \(/],
  ['duplicateNode', /^another process goes by the name /],
  ['otherHistory', /^another directory has taken |^the cluster \S+ knows another directory as /],
  ['otherHistory', /^.+ belongs to the cluster \S+, and |^.+ have different histories, because /],
  ['unknownPeer', /^.+ is no peer of .+, which was not told its address/],
  ['removed', /^.+ was removed from the cluster/],
];
