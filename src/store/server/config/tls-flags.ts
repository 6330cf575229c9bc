/** The flags for certificates: those of clients, and with peer- before them those of members. */

import { join } from 'node:path';
import type { CertificateFiles } from '../tls/certificates.ts';
import { FlagFault } from './flag-values.ts';
import type { Given } from './given.ts';
import { hostOf, isSecure } from './urls.ts';

type Name = 'auto-tls' | 'cert-file' | 'key-file' | 'trusted-ca-file' | 'client-cert-auth';

/**
 * @param urls all addresses that these certificates are for
 * @param own the settings shared by all certificates that the member creates itself
 */
export function tlsOf(
  whose: '' | 'peer-',
  urls: readonly string[],
  given: Given,
  own: { readonly directory: string; readonly validityMs: number },
): CertificateFiles | null {
  const file = (name: Name): string =>
    given.has(`${whose}${name}`) ? given.text(`${whose}${name}`) : '';
  const isOwn = file('auto-tls') === 'true';
  // Members cannot check certificates that each of them has made.
  const checks: Name[] = whose === 'peer-' ? ['trusted-ca-file', 'client-cert-auth'] : [];
  const other = (['cert-file', 'key-file', ...checks] as const).find((name) => file(name) !== '');
  if (isOwn && other !== undefined) {
    throw new FlagFault(`--${whose}auto-tls makes certificates: leave out --${whose}${other}`);
  }
  const secure = urls.filter(isSecure);
  if (secure.length === 0) {
    const flags: Name[] = ['auto-tls', 'cert-file', 'key-file', 'trusted-ca-file'];
    if (whose === '') flags.push('client-cert-auth');
    const flag = flags.find((name) => !['', 'false'].includes(file(name)));
    if (flag === undefined) return null;
    // Every client could connect although certificates were asked for. Members get theirs before the
    // first of them moves to https.
    if (whose === '') throw new FlagFault(`--${flag} is for https, and the address is ${urls[0]}`);
  }
  const isCaNeeded = whose === '' ? given.isOn('client-cert-auth') : !isOwn;
  const needed: Name[] = [
    ...(isOwn ? [] : (['cert-file', 'key-file'] as const)),
    ...(isCaNeeded ? (['trusted-ca-file'] as const) : []),
  ];
  const missing = needed.filter((name) => file(name) === '').map((name) => `--${whose}${name}`);
  if (missing.length > 0) {
    throw new FlagFault(`${secure[0] ?? 'TLS between members'} needs ${missing.join(' and ')}`);
  }
  const directory = join(own.directory, whose === '' ? 'client' : 'peer');
  const hosts = [
    ...new Set(
      (secure.length > 0 ? secure : urls).map((url) => hostOf(url).replace(/^.*\/|:\d+$/g, '')),
    ),
  ];
  return {
    cert: isOwn ? join(directory, 'cert.pem') : file('cert-file'),
    key: isOwn ? join(directory, 'key.pem') : file('key-file'),
    ca: file('trusted-ca-file') || null,
    minVersion: given.text('tls-min-version') === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2',
    own: isOwn ? { hosts, validityMs: own.validityMs } : null,
  };
}
