/** The flags that choose the versions of TLS and its cipher suites, for clients and members alike. */

import { phrase, setting } from '../../../common/phrase.ts';
import type { Protocol } from '../tls/certificates.ts';
import { FlagError } from './flag-values.ts';
import { noEffectNotice, type RawFlags } from './raw-flags.ts';

/** The TLS 1.3 suites, which are always enabled, as in Go. OpenSSL uses the same names. */
const tls13Suites = [
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_GCM_SHA256',
];

const ecdheSuites = (cipher: string): string[] =>
  ['ECDSA', 'RSA'].map((key) => `TLS_ECDHE_${key}_WITH_${cipher}`);

/** Go's TLS 1.2 suites, in order of preference. As in Go, the order in the flag is ignored. */
const tls12Suites = [
  ...['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'].flatMap(ecdheSuites),
  ...['AES_128_CBC_SHA', 'AES_256_CBC_SHA'].flatMap(ecdheSuites),
  ...['128_GCM_SHA256', '256_GCM_SHA384', '128_CBC_SHA', '256_CBC_SHA', '128_CBC_SHA256'].map(
    (cipher) => `TLS_RSA_WITH_AES_${cipher}`,
  ),
  ...ecdheSuites('AES_128_CBC_SHA256'),
];

/** The suites that Go supports and Node.js does not. */
const unsupportedSuites = [
  ...ecdheSuites('RC4_128_SHA'),
  'TLS_RSA_WITH_RC4_128_SHA',
  'TLS_RSA_WITH_3DES_EDE_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA',
];

/** Converts a Go suite name: TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA becomes ECDHE-RSA-AES128-SHA. */
const openSslName = (suite: string): string =>
  suite
    .replace(/^TLS_(?:RSA_)?|WITH_|CBC_|(?<=AES)_|(?<=POLY1305)_SHA256/g, '')
    .replaceAll('_', '-');

/** @throws FlagError */
export function protocolOf(rawFlags: RawFlags): Protocol {
  const versionOf = (name: 'tls-min-version' | 'tls-max-version'): string =>
    rawFlags.text(name) && rawFlags.choice(name, ['TLS1.2', 'TLS1.3']);
  const minVersion = versionOf('tls-min-version') === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2';
  const maxVersion = versionOf('tls-max-version') === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
  if (minVersion > maxVersion)
    throw new FlagError(
      phrase`${setting('tls-min-version')} must not be higher than ${setting('tls-max-version')}`,
    );
  const suites = rawFlags.list('cipher-suites').map((it) => it.replace(/POLY1305$/, '$&_SHA256'));
  if (suites.length === 0) return { minVersion, maxVersion };
  if (minVersion === 'TLSv1.3') {
    throw new FlagError(
      phrase`${setting('cipher-suites')} is for TLS 1.2, which --tls-min-version=TLS1.3 turns off`,
    );
  }
  for (const suite of suites) {
    if (unsupportedSuites.includes(suite)) {
      rawFlags.notices.push(
        noEffectNotice(`--cipher-suites=${suite}`, 'Node.js lacks RC4 and 3DES'),
      );
    } else if (!tls12Suites.includes(suite) && !tls13Suites.includes(suite)) {
      throw new FlagError(
        phrase`${setting('cipher-suites')} expects Go's suite names, such as ${tls12Suites[0] ?? ''}, got ${suite}`,
      );
    }
  }
  const chosen = tls12Suites.filter((suite) => suites.includes(suite)).map(openSslName);
  if (chosen.length > 0)
    return { minVersion, maxVersion, ciphers: [...tls13Suites, ...chosen].join(':') };
  if (maxVersion === 'TLSv1.3') return { minVersion: maxVersion, maxVersion };
  throw new FlagError(
    phrase`${setting('cipher-suites')} has no suite for --tls-max-version=TLS1.2`,
  );
}
