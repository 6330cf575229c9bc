/** Parses the `tls` option once, by the same rules that members apply to their certificate files. */

import { type ConnectionOptions, createSecureContext, DEFAULT_CIPHERS } from 'node:tls';
import { messageOf } from '../../common/message-of.ts';
import { isPromise } from '../../common/options.ts';
import { isUint8Array } from '../../common/realm.ts';
import type { Certificate } from '../x509/certificate.ts';
import {
  caOption,
  certificateBlocksIn,
  certificatesIn,
  crlsIn,
  exactCertOption,
  keyIn,
  missingBlockError,
  readWithTrust,
  revokedBy,
  withSecurityLevel,
} from '../x509/index.ts';
import type { Revoked } from '../x509/revoked.ts';
import { checkHints, usageError, wrongTypeError } from './arguments.ts';
import { CrlWarnings } from './crl-warnings.ts';
import { signatures } from './signatures.ts';

/** The names of the settings in error messages. */
export interface TlsNames {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface Tls {
  /** For node:tls. */
  readonly options: ConnectionOptions;
  /** The trusted CAs. Null without `ca`: Node.js then uses its own. */
  readonly authorities: CaBundle | null;
  /** Whether the program has passed its own `secureContext`. */
  readonly hasCustomContext: boolean;
  readonly revoked: Revoked;
  readonly crlWarnings: CrlWarnings;
  readonly names: TlsNames;
}

interface CaBundle {
  readonly usable: readonly Certificate[];
  /** The CAs whose trust settings exclude servers. No path may lead through them. */
  readonly distrusted: readonly Certificate[];
  /** Why CA certificates were skipped. A public CA bundle may contain some that Go cannot parse. */
  readonly faults: readonly string[];
}

const optionNames: TlsNames = { ca: 'tls.ca', cert: 'tls.cert', key: 'tls.key' };

type File = string | Uint8Array;

const isFile = (value: unknown): value is File =>
  (typeof value === 'string' && value !== '') || isUint8Array(value);

const textOf = (file: File): string => Buffer.from(file).toString();

/** @throws TypeError when an option cannot be used */
export function readTls(tls: ConnectionOptions, names: TlsNames = optionNames): Tls {
  if (isPromise(tls)) throw wrongTypeError(signatures.connect, 'tls', 'an object', tls);
  checkHints(signatures.tls, tls);
  // Drop `session`, because a resumed session has no chain to verify.
  const { ca, crl, cert, key, session: _, ...rest } = tls;
  if (
    [ca].flat().some((it) => typeof it === 'string' && /^.+$/.test(it) && !it.includes('-----'))
  ) {
    throw usageError(
      signatures.tls,
      'ca must be a certificate, and not its path: write readFileSync(path)',
    );
  }
  const authorities = ca ? read(names.ca, () => parseCaBundle([ca].flat().map(textOf))) : null;
  // A CA that is not trusted for servers may still have issued the client's certificate.
  const issuers = authorities ? [...authorities.usable, ...authorities.distrusted] : [];
  const lists = [crl || []].flat();
  const options: ConnectionOptions = {
    ciphers: withSecurityLevel(DEFAULT_CIPHERS),
    ...rest,
    ...(authorities && { ca: caOption(authorities.usable) }),
    cert: cert
      ? read(names.cert, () => [cert].flat().map((file) => presentedChain(file, issuers)))
      : undefined,
    // An array has one key for each certificate, which may have a password of its own.
    key: isFile(key) ? read(names.key, () => keyIn(textOf(key))) : key,
  };
  const secureContext = read(`${names.cert} and ${names.key}`, () => createSecureContext(options));
  const crls = read('tls.crl', () => crlsIn(lists.map((list) => Buffer.from(list))));
  return {
    options: { secureContext, ...options },
    authorities,
    hasCustomContext: Boolean(tls.secureContext),
    revoked: revokedBy(crls),
    crlWarnings: new CrlWarnings(crls),
    names,
  };
}

function read<Result>(name: string, take: () => Result): Result {
  try {
    return take();
  } catch (error) {
    throw new TypeError(`tls: cannot use ${name}: ${messageOf(error)}`);
  }
}

/** As in node:tls, a single certificate is sent with its intermediate CAs from `ca`. */
function presentedChain(file: File, authorities: readonly Certificate[]): string {
  const [own, ...rest] = certificatesIn(textOf(file));
  if (rest.length > 0) return exactCertOption([own, ...rest], authorities);
  const candidates = authorities.filter(({ isSelfIssued }) => !isSelfIssued);
  const path = new Set([own]);
  for (const { x509 } of path) {
    const issuer = candidates.find((it) => x509.checkIssued(it.x509));
    if (issuer) path.add(issuer);
  }
  return exactCertOption([own, ...[...path].slice(1)], authorities);
}

function parseCaBundle(files: readonly string[]): CaBundle {
  const blocks = files.flatMap(certificateBlocksIn);
  const usable: Certificate[] = [];
  const distrusted: Certificate[] = [];
  const faults =
    blocks.length > 0 ? [] : [missingBlockError('certificate', files.join('\n')).message];
  for (const block of blocks) {
    try {
      const { certificate, isTrusted } = readWithTrust(block, 'serverAuth');
      if (isTrusted) usable.push(certificate);
      else distrusted.push(certificate);
    } catch (error) {
      faults.push(messageOf(error));
    }
  }
  return { usable, distrusted, faults };
}
