/** Validates the `tls` option of a `TcpNetwork`. */

import { checkOptionTypes } from '../../../common/options.ts';
import { type TcpNetworkOptions, tlsOptionKinds } from './options.ts';

/**
 * Without `ca`, Node.js trusts the public CAs. Names are not checked by default, so any certificate that anyone has
 * bought would be accepted as a node's.
 *
 * @throws TypeError when an option is misspelt, or nothing says whose certificates are trusted
 */
export function checkTls(tls: NonNullable<TcpNetworkOptions['tls']>): void {
  checkOptionTypes('tls of TcpNetwork', tls, tlsOptionKinds);
  const { ca, asCaller, verifier, checkCaller, checkServerIdentity, rejectUnauthorized } = tls;
  if (verifier || rejectUnauthorized === false) return;
  const dialCa = { ca, ...asCaller }.ca;
  if ((ca || checkCaller) && (dialCa || checkServerIdentity)) return;
  throw new TypeError(
    `tls of TcpNetwork requires ${ca ? 'a value for asCaller.ca' : 'ca'}, the CA that signs only for these nodes. Otherwise any certificate from a public CA could act as a node`,
  );
}
