/** The flags for HTTP on the client port: CORS, allowed hosts and the JSON gateway. */

import { phrase, setting } from '../../../common/phrase.ts';
import { withoutZone } from '../../../common/socket-address.ts';
import { FlagError } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

export interface HttpFlags {
  /** The allowed CORS origins, in the form that browsers send. Null allows all. */
  readonly origins: ReadonlySet<string> | null;
  /** The allowed Host headers of plaintext requests, normalized by `hostNameOf`. Null allows all. */
  readonly hosts: ReadonlySet<string> | null;
  /** Whether to serve the JSON gateway, and the web page that depends on it. */
  readonly hasGateway: boolean;
}

/** @throws FlagError for a malformed origin */
export function httpFlagsOf(rawFlags: RawFlags): HttpFlags {
  const [origins, hosts] = [rawFlags.list('cors'), rawFlags.list('host-whitelist')];
  return {
    origins: allowlistOf(origins, originOf),
    hosts: hosts.length === 0 ? null : allowlistOf(hosts, hostNameOf),
    hasGateway: rawFlags.isOn('enable-grpc-gateway'),
  };
}

const allowlistOf = (
  list: readonly string[],
  normalize: (text: string) => string,
): Set<string> | null => (list.includes('*') ? null : new Set(list.map(normalize)));

/** A host in lower case, without its port, and without the brackets and the zone of IPv6. */
export function hostNameOf(host: string): string {
  const [, inBrackets, name] = /^(?:\[(.*)\]|([^:]*))(?::\d*)?$/.exec(host) ?? [];
  return (name ?? withoutZone(inBrackets ?? host)).toLowerCase();
}

/** Normalizes an origin. etcd requires a port, but browsers omit the default one. */
function originOf(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.host && url.pathname.length <= 1) return `${url.protocol}//${url.host}`;
  throw new FlagError(
    phrase`${setting('cors')} must be * or origins such as https://example.com:8443, got ${text}`,
  );
}
