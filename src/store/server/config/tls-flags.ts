/** The TLS flags for client and peer connections. */

import { join } from 'node:path';
import {
  bareSetting,
  byAudience,
  joinPhrases,
  phrase,
  setting,
  type Text,
} from '../../../common/phrase.ts';
import { withoutZone } from '../../../common/socket-address.ts';
import type { Problem } from '../log/problems.ts';
import type { CertificateFiles, KeyPair, Protocol } from '../tls/certificates.ts';
import type { AddressFlags } from './address-flags.ts';
import { protocolOf } from './cipher-flags.ts';
import { directoryFlagsOf } from './directory-flags.ts';
import type { FlagName, ValueFlagName } from './flag-table.ts';
import { FlagError, unitsMs } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';
import { isPeerUrl, isSecure, socketAddressOf } from './urls.ts';

export interface TlsFlags {
  /** The certificate files for client and metrics addresses. Null if none of those addresses uses TLS. */
  readonly clientTls: CertificateFiles | null;
  readonly peerTls: CertificateFiles | null;
  /**
   * Warnings about certificate checks that a flag requests, but that another setting disables, as it does in etcd. The
   * map's keys identify the warnings.
   */
  readonly disabledChecks: ReadonlyMap<string, Problem>;
}

type Side = 'client' | 'peer';

const flagNamesOf = (side: Side) => {
  const prefix = side === 'peer' ? 'peer-' : '';
  return {
    auto: `${prefix}auto-tls`,
    cert: `${prefix}cert-file`,
    key: `${prefix}key-file`,
    ca: `${prefix}trusted-ca-file`,
    auth: `${prefix}client-cert-auth`,
    crl: `${side}-crl-file`,
    commonNames: `${side}-cert-allowed-cn`,
    hosts: `${side}-cert-allowed-hostname`,
  } as const;
};

/** @throws FlagError */
export function tlsFlagsOf(rawFlags: RawFlags, addresses: AddressFlags): TlsFlags {
  const { listenClientUrls, listenPeerUrls } = addresses;
  const protocol = protocolOf(rawFlags);
  const clientTls = clientTlsOf(rawFlags, addresses, protocol);
  const peerTls = peerTlsOf(rawFlags, addresses, protocol);
  const disabledChecks = new Map<string, Problem>();
  for (const [side, files, urls] of [
    ['client', clientTls, listenClientUrls],
    ['peer', peerTls, listenPeerUrls],
  ] as const) {
    const problem = disabledCheckProblem(side, rawFlags, files, urls);
    if (problem !== null) disabledChecks.set(`unchecked:${side}`, problem);
    else if (files !== null && urls.some(isSecure)) warnIfOpen(side, rawFlags, files);
  }
  return { clientTls, peerTls, disabledChecks };
}

/** Whether a flag is set to something other than empty or false. Config files often list disabled settings too. */
const isSet = (rawFlags: RawFlags, name: FlagName): boolean =>
  !['', 'false'].includes(rawFlags.text(name));

function ignore(rawFlags: RawFlags, names: readonly FlagName[], reason: Text): void {
  for (const name of names) if (isSet(rawFlags, name)) rawFlags.ignore(name, reason);
}

function clientTlsOf(
  rawFlags: RawFlags,
  { listenClientUrls, listenMetricsUrls, advertiseClientUrls }: AddressFlags,
  protocol: Protocol,
): CertificateFiles | null {
  const urls = [...listenClientUrls, ...listenMetricsUrls];
  if (!urls.some(isSecure)) {
    ignore(rawFlags, ['auto-tls', 'cert-file', 'key-file'], 'no client URL uses https');
    return null;
  }
  const files = filesOf('client', rawFlags, urls, advertiseClientUrls.filter(isPeerUrl), protocol);
  // With --auto-tls, etcd ignores the CA file. This store still verifies client certificates against that CA.
  const requiresClientCert =
    files.ca !== null || (rawFlags.isOn('client-cert-auth') && files.own === null);
  return { ...files, requiresClientCert, trustsSystem: requiresClientCert && files.ca === null };
}

function peerTlsOf(
  rawFlags: RawFlags,
  { listenPeerUrls, advertisePeerUrls, initialCluster, discovery }: AddressFlags,
  protocol: Protocol,
): CertificateFiles | null {
  const peerUrls = [...advertisePeerUrls, ...[...initialCluster.values()].flat()];
  const files = filesOf('peer', rawFlags, listenPeerUrls, peerUrls, protocol);
  const { pair, ca, rules, own } = files;
  if (own !== null) {
    const withoutAllowlists = { ...rules, commonNames: [], hosts: [] };
    return { ...files, ca: null, crl: null, rules: withoutAllowlists };
  }
  const clientPair = pairOf(rawFlags, 'peer-client-cert-file', 'peer-client-key-file');
  // Load a peer certificate even if all URLs are http: when TLS is rolled out, every member needs its certificate
  // before the first member switches to https.
  if (pair === null && !peerUrls.some(isSecure)) return null;
  const checksClientAddress = !rawFlags.isOn('peer-skip-client-san-verification');
  // Whoever forges an SRV record can name a host for which they have a public certificate, but not this domain.
  const domain = ca === null && discovery?.kind === 'dns' && { serverDomain: discovery.domain };
  return {
    ...files,
    clientPair,
    trustsSystem: ca === null,
    requiresClientCert: ca !== null || rawFlags.isOn('peer-client-cert-auth'),
    rules: { ...rules, ...domain, checksServerHost: true, checksClientAddress },
  };
}

/** The settings that client and peer TLS share. The caller decides whether certificates are required. */
function filesOf(
  side: Side,
  rawFlags: RawFlags,
  listenUrls: readonly string[],
  advertisedUrls: readonly string[],
  protocol: Protocol,
): CertificateFiles {
  const names = flagNamesOf(side);
  const pair = pairOf(rawFlags, names.cert, names.key);
  if (pair !== null) ignore(rawFlags, [names.auto], phrase`${setting(names.cert)} is set`);
  const isSelfSigned = pair === null && rawFlags.isOn(names.auto);
  const secure = listenUrls.find(isSecure);
  if (secure !== undefined && pair === null && !isSelfSigned) {
    const operator = phrase`${setting(names.cert)} and ${setting(names.key)}`;
    throw new FlagError(
      phrase`${secure} needs ${byAudience({ operator, programmer: 'the option tls' })}`,
    );
  }
  const [commonNames, hosts] = [rawFlags.list(names.commonNames), rawFlags.list(names.hosts)];
  if (pair !== null && commonNames.length > 0 && hosts.length > 0) {
    throw new FlagError(
      phrase`${setting(names.commonNames)} and ${setting(names.hosts)} are mutually exclusive`,
    );
  }
  const fixture = (name: string): string =>
    join(directoryFlagsOf(rawFlags).dataDir, 'fixtures', side, name);
  // In a config file, 0 stands for the default.
  const years = rawFlags.integer('self-signed-cert-validity', 0, 1000) || 1;
  return {
    pair: isSelfSigned ? { cert: fixture('cert.pem'), key: fixture('key.pem') } : pair,
    clientPair: null,
    requiresClientCert: false,
    trustsSystem: false,
    protocol,
    ca: rawFlags.text(names.ca) || null,
    crl: rawFlags.text(names.crl) || null,
    rules: { commonNames, hosts, checksServerHost: false, checksClientAddress: false },
    own: isSelfSigned
      ? {
          hosts: hostsOf([...listenUrls, ...advertisedUrls]),
          validityMs: years * 365 * 24 * unitsMs.h,
        }
      : null,
  };
}

function hostsOf(urls: readonly string[]): string[] {
  const secure = urls.filter(isSecure);
  return [
    ...new Set(
      (secure.length > 0 ? secure : urls).map((url) => withoutZone(socketAddressOf(url).host)),
    ),
  ];
}

function pairOf(
  rawFlags: RawFlags,
  certName: ValueFlagName,
  keyName: ValueFlagName,
): KeyPair | null {
  const [cert, key] = [rawFlags.text(certName), rawFlags.text(keyName)];
  if (cert !== '' && key !== '') return { cert, key };
  if (cert === key) return null;
  const [present, missing] = cert === '' ? [keyName, certName] : [certName, keyName];
  throw new FlagError(phrase`${setting(present)} needs ${setting(missing)}`);
}

function disabledCheckProblem(
  side: Side,
  rawFlags: RawFlags,
  files: CertificateFiles | null,
  listenUrls: readonly string[],
): Problem | null {
  const { auto, cert, key, ca, auth, crl, commonNames, hosts } = flagNamesOf(side);
  const verificationFlags = [auth, ca, crl, commonNames, hosts].filter((name) =>
    isSet(rawFlags, name),
  );
  const isEncrypted = listenUrls.some(isSecure);
  // Avoid a duplicate warning: `Peers` already reports a member that has a peer certificate but listens on http.
  const isMigratingToTls = side === 'peer' && !isEncrypted && files?.pair;
  if (
    verificationFlags.length === 0 ||
    isMigratingToTls ||
    (isEncrypted && files?.requiresClientCert)
  )
    return null;
  const [reason, remedy] = !isEncrypted
    ? [
        phrase`no address in ${setting(`listen-${side}-urls`)} is https`,
        phrase`use https, with ${setting(cert)} and ${setting(key)}`,
      ]
    : files?.own
      ? [
          phrase`${setting(auto)} is on`,
          phrase`use ${setting(cert)}, ${setting(key)} and ${setting(ca)} instead of ${setting(auto)}`,
        ]
      : [phrase`${setting(ca)} is not set`, phrase`set ${setting(ca)}`];
  const flags = joinPhrases(
    verificationFlags.map((name) => setting(name)),
    ', ',
  );
  return {
    what: 'certificates are not checked, although flags request verification',
    cause: phrase`anyone who can reach the ${side} port can connect despite ${flags}, because ${reason}`,
    remedy: phrase`${remedy}. If the port is meant to be open, remove ${flags}`,
  };
}

/** Warns if an https port trusts every system CA, or if the peer port requires no client certificate. */
function warnIfOpen(side: Side, rawFlags: RawFlags, files: CertificateFiles): void {
  const { requiresClientCert, trustsSystem, rules } = files;
  const { ca } = flagNamesOf(side);
  const hasNames = rules.commonNames.length + rules.hosts.length > 0;
  const warn = (msg: string, cause: Text): void => {
    const remedy = phrase`use certificates from a CA that signs only for this cluster, and name it in ${setting(ca)}`;
    rawFlags.notices.push({ level: 'warn', msg, fields: { cause, remedy } });
  };
  if (requiresClientCert && trustsSystem && !hasNames) {
    warn('every system CA is trusted', phrase`the ${side} port has no ${bareSetting(ca)}`);
  } else if (!requiresClientCert && side === 'peer') {
    const cause = files.own
      ? phrase`no member can check certificates generated by ${setting('peer-auto-tls')}`
      : phrase`${setting(ca)} is not set`;
    warn('anyone who can reach the peer port can act as a member', cause);
  }
}
