/** The discovery flags, with which a member without data finds its peers if --initial-cluster does not list them. */

import { phrase, setting, type Text } from '../../../common/phrase.ts';
import { FlagError } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

/** Discovery through the DNS SRV records of a domain. */
export interface DnsDiscovery {
  readonly kind: 'dns';
  readonly domain: string;
  /** The suffix appended to the service names `_etcd-server` and `_etcd-server-ssl`. */
  readonly suffix: string;
}

/** Discovery through another cluster, at which the members register. */
export interface ServiceDiscovery {
  readonly kind: 'service';
  readonly endpoints: readonly string[];
  readonly token: string;
  readonly timeoutMs: number;
  /** Whether an endpoint without a scheme has TLS. */
  readonly isSecure: boolean;
  readonly verifiesCertificates: boolean;
  /** The paths of the TLS files for the discovery service. A path is empty if it is not configured. */
  readonly files: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly auth: { readonly name: string; readonly password: string } | null;
}

/** The result when the flags provide no way to bootstrap a cluster. This is an error only for a member without data. */
interface NoDiscovery {
  readonly kind: 'impossible';
  readonly reason: Text;
}

export type Discovery = DnsDiscovery | ServiceDiscovery | NoDiscovery;

const bootstrapFlags = [
  'initial-cluster',
  'discovery-srv',
  'discovery-endpoints',
  'discovery',
] as const;

/**
 * @param hasInitialCluster whether --initial-cluster names members
 * @throws FlagError
 */
export function discoveryOf(rawFlags: RawFlags, hasInitialCluster: boolean): Discovery | null {
  const [method, other] = bootstrapFlags.filter((name) =>
    name === 'initial-cluster' ? hasInitialCluster : rawFlags.list(name).length > 0,
  );
  if (method !== undefined && other !== undefined) {
    throw new FlagError(
      phrase`${setting(method)} and ${setting(other)} both define the members: use only one of them`,
    );
  }
  if (method === 'discovery-endpoints') return serviceOf(rawFlags);
  if (rawFlags.text('discovery-token') !== '') {
    throw new FlagError(
      phrase`${setting('discovery-token')} needs ${setting('discovery-endpoints')}`,
    );
  }
  if (method === 'discovery') {
    const reason = phrase`${setting('discovery')} needs the v2 API, which the store does not support: use ${setting('initial-cluster')}, ${setting('discovery-srv')} or ${setting('discovery-endpoints')}`;
    return { kind: 'impossible', reason };
  }
  if (method !== 'discovery-srv') return null;
  const name = rawFlags.text('discovery-srv-name');
  return { kind: 'dns', domain: rawFlags.text(method), suffix: name && `-${name}` };
}

function serviceOf(rawFlags: RawFlags): ServiceDiscovery {
  const token = rawFlags.text('discovery-token');
  if (token === '')
    throw new FlagError(
      phrase`${setting('discovery-endpoints')} needs ${setting('discovery-token')}`,
    );
  const [user, secret] = [rawFlags.text('discovery-user'), rawFlags.text('discovery-password')];
  const [name = '', password = ''] = secret === '' ? user.split(/:(.*)/s) : [user, secret];
  const files = {
    ca: rawFlags.text('discovery-cacert'),
    cert: rawFlags.text('discovery-cert'),
    key: rawFlags.text('discovery-key'),
  };
  const verifiesCertificates = !rawFlags.isOn('discovery-insecure-skip-tls-verify');
  const hasFiles = Object.values(files).some((file) => file !== '');
  return {
    kind: 'service',
    endpoints: rawFlags.list('discovery-endpoints'),
    token,
    files,
    verifiesCertificates,
    timeoutMs: rawFlags.duration('discovery-request-timeout', 1),
    isSecure: hasFiles || !verifiesCertificates || !rawFlags.isOn('discovery-insecure-transport'),
    auth: name === '' ? null : { name, password },
  };
}
