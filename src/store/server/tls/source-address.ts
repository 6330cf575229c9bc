/** Checks the certificate of an inbound connection against its source address, by etcd's rules. */

import { addressesOf, nameOf } from '../../../common/host-names.ts';
import { withoutZone } from '../../../common/socket-address.ts';
import { matchesHost, type Names } from '../../x509/index.ts';

/** The system's name resolver. Both functions reject if the lookup finds nothing. */
export interface Resolver {
  addressesOf(name: string): Promise<readonly string[]>;
  nameOf(address: string): Promise<string>;
}

/**
 * Whether a client with this certificate may connect from this IP address. The certificate must name no host, or
 * contain the address, a name that resolves to it, or the name from its reverse lookup.
 */
export async function mayConnectFrom(
  certificate: Names,
  source: string,
  resolver: Resolver = { addressesOf, nameOf },
): Promise<boolean> {
  const address = withoutZone(source);
  const names = certificate.hosts;
  if (matchesHost(certificate, address)) return true;
  if (names.length === 0) return certificate.addresses.length === 0;
  const covers = (found: string): boolean =>
    names.some((name) => (name.startsWith('*.') ? found.endsWith(name.slice(1)) : found === name));
  const attempts = [
    resolver.nameOf(address).then(covers),
    ...names
      .filter((name) => !name.startsWith('*.'))
      .map(async (name) => (await resolver.addressesOf(name)).includes(address)),
  ];
  // Accept as soon as one DNS lookup matches, because the others may take long to fail.
  const fits = attempts.map(async (attempt) => (await attempt) || Promise.reject());
  return Promise.any(fits).catch(() => false);
}
