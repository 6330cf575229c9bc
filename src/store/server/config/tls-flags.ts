/** The flags for certificates: those of clients, and with peer- before them those of members. */

import { join } from 'node:path';
import type { CertificateFiles } from '../tls/certificates.ts';
import { FlagFault } from './flag-values.ts';

/**
 * @param urls all addresses that these certificates are for
 * @param own the settings shared by all certificates that the member creates itself
 */
export function tlsOf(
  whose: '' | 'peer-',
  urls: readonly URL[],
  given: { readonly [name: string]: string },
  own: { readonly directory: string; readonly validityMs: number },
): CertificateFiles | null {
  const file = (name: string): string => given[`${whose}${name}`] ?? '';
  const isOwn = file('auto-tls') === 'true';
  // Members cannot check certificates that each of them has made.
  const checks = whose === 'peer-' ? ['trusted-ca-file', 'client-cert-auth'] : [];
  const other = ['cert-file', 'key-file', ...checks].find((name) => file(name) !== '');
  if (isOwn && other !== undefined) {
    throw new FlagFault(`--${whose}auto-tls makes certificates: leave out --${whose}${other}`);
  }
  const secure = urls.filter(({ protocol }) => protocol === 'https:');
  if (secure.length === 0) {
    const flags = ['auto-tls', 'cert-file', 'key-file', 'trusted-ca-file'];
    if (whose === '') flags.push('client-cert-auth');
    const flag = flags.find((name) => !['', 'false'].includes(file(name)));
    if (flag === undefined) return null;
    // Every client could connect although certificates were asked for. Members get theirs before the
    // first of them moves to https.
    if (whose === '') throw new FlagFault(`--${flag} is for https, and the address is ${urls[0]}`);
  }
  const isCaNeeded = whose === '' ? given['client-cert-auth'] === 'true' : !isOwn;
  const needed = [
    ...(isOwn ? [] : ['cert-file', 'key-file']),
    ...(isCaNeeded ? ['trusted-ca-file'] : []),
  ];
  const missing = needed.filter((name) => file(name) === '').map((name) => `--${whose}${name}`);
  if (missing.length > 0) {
    throw new FlagFault(`${secure[0] ?? 'TLS between members'} needs ${missing.join(' and ')}`);
  }
  const directory = join(own.directory, whose === '' ? 'client' : 'peer');
  const hosts = [...new Set((secure.length > 0 ? secure : urls).map(({ hostname }) => hostname))];
  return {
    cert: isOwn ? join(directory, 'cert.pem') : file('cert-file'),
    key: isOwn ? join(directory, 'key.pem') : file('key-file'),
    ca: file('trusted-ca-file') || null,
    minVersion: given['tls-min-version'] === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2',
    own: isOwn ? { hosts, validityMs: own.validityMs } : null,
  };
}
