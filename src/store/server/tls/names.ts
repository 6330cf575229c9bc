/** Compares the names in a certificate with hosts and addresses, by the rules of Go and etcd. */

import type { X509Certificate } from 'node:crypto';
import { lookup, lookupService } from 'node:dns/promises';
import { isIP } from 'node:net';

/** Node.js escapes the commas in a name. */
const alternativeNames = ({ subjectAltName = '' }: X509Certificate, kind: string): string[] =>
  subjectAltName
    .split(', ')
    .flatMap((name) => (name.startsWith(`${kind}:`) ? name.slice(kind.length + 1) : []));

/**
 * Whether the certificate is for this host. Its common name is ignored.
 *
 * @param host a name, or an IP address with or without brackets
 */
export function isFor(certificate: X509Certificate, host: string): boolean {
  const address = host.replace(/^\[|\]$|%.*/g, '');
  if (isIP(address) !== 0) return certificate.checkIP(address) !== undefined;
  const name = host.toLowerCase().replace(/\.$/, '');
  const fitting = [name, name.replace(/^[^.]+/, '*')];
  return alternativeNames(certificate, 'DNS').some((it) => fitting.includes(it.toLowerCase()));
}

/** The system's names and addresses. Both functions reject if there are none. */
export interface Resolver {
  addressesOf(name: string): Promise<readonly string[]>;
  nameOf(address: string): Promise<string>;
}

const system: Resolver = {
  addressesOf: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  nameOf: async (address) => (await lookupService(address, 0)).hostname,
};

/**
 * Whether a caller with this certificate may come from this IP address: the certificate names no host, or has the
 * address, or a name that leads to the address, or the name to which the address leads.
 */
export async function mayCallFrom(
  certificate: X509Certificate,
  address: string,
  resolver: Resolver = system,
): Promise<boolean> {
  const names = alternativeNames(certificate, 'DNS');
  if (isFor(certificate, address)) return true;
  if (names.length === 0) return alternativeNames(certificate, 'IP Address').length === 0;
  const covers = (found: string): boolean =>
    names.some((name) => (name.startsWith('*.') ? found.endsWith(name.slice(1)) : found === name));
  const attempts = [
    resolver.nameOf(address).then(covers),
    ...names
      .filter((name) => !name.startsWith('*.'))
      .map(async (name) => (await resolver.addressesOf(name)).includes(address)),
  ];
  // The first name that matches decides, because other names may take long to fail.
  const fits = attempts.map(async (attempt) => (await attempt) || Promise.reject());
  return Promise.any(fits).catch(() => false);
}
