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
import type { RevokedSerials } from '../x509/revoked.ts';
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
  /** The options to pass to `tls.connect`. */
  readonly options: ConnectionOptions;
  /** The trusted CAs. Null if the `ca` option is not set, in which case Node.js uses its default CAs. */
  readonly caCertificates: CaBundle | null;
  /** Whether the program has passed its own `secureContext`. */
  readonly hasCustomContext: boolean;
  readonly revoked: RevokedSerials;
  readonly crlWarnings: CrlWarnings;
  readonly names: TlsNames;
}

interface CaBundle {
  readonly usable: readonly Certificate[];
  /** The CAs whose trust settings exclude server authentication. A server's chain must not include them. */
  readonly distrusted: readonly Certificate[];
  /**
   * The parse errors of the CA certificates that were skipped. Parsing is as strict as in Go (and etcd), which rejects
   * some certificates in public CA bundles.
   */
  readonly parseErrors: readonly string[];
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
      'ca must be a certificate, not a path: write readFileSync(path)',
    );
  }
  const caCertificates = ca ? read(names.ca, () => parseCaBundle([ca].flat().map(textOf))) : null;
  // A CA that is not trusted for servers may still have issued the client's certificate.
  const issuers = caCertificates ? [...caCertificates.usable, ...caCertificates.distrusted] : [];
  const lists = [crl || []].flat();
  const options: ConnectionOptions = {
    ciphers: withSecurityLevel(DEFAULT_CIPHERS),
    ...rest,
    ...(caCertificates && { ca: caOption(caCertificates.usable) }),
    cert: cert
      ? read(names.cert, () => [cert].flat().map((file) => presentedChain(file, issuers)))
      : undefined,
    // Pass an array of keys on unchanged: it has one key per certificate, each possibly with its own passphrase.
    key: isFile(key) ? read(names.key, () => keyIn(textOf(key))) : key,
  };
  const secureContext = read(`${names.cert} and ${names.key}`, () => createSecureContext(options));
  const crls = read('tls.crl', () => crlsIn(lists.map((list) => Buffer.from(list))));
  return {
    options: { secureContext, ...options },
    caCertificates,
    hasCustomContext: Boolean(tls.secureContext),
    revoked: revokedBy(crls),
    crlWarnings: new CrlWarnings(crls),
    names,
  };
}

function read<Result>(name: string, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    throw new TypeError(`tls: cannot use ${name}: ${messageOf(error)}`);
  }
}

/**
 * Returns the certificate chain that the client presents. As in node:tls, if the file has only one certificate, its
 * intermediate CAs are added from the `ca` option.
 */
function presentedChain(file: File, caCertificates: readonly Certificate[]): string {
  const [leaf, ...rest] = certificatesIn(textOf(file));
  if (rest.length > 0) return exactCertOption([leaf, ...rest], caCertificates);
  const candidates = caCertificates.filter(({ isSelfIssued }) => !isSelfIssued);
  const path = new Set([leaf]);
  for (const { x509 } of path) {
    const issuer = candidates.find((it) => x509.checkIssued(it.x509));
    if (issuer) path.add(issuer);
  }
  return exactCertOption([leaf, ...[...path].slice(1)], caCertificates);
}

function parseCaBundle(files: readonly string[]): CaBundle {
  const blocks = files.flatMap(certificateBlocksIn);
  const usable: Certificate[] = [];
  const distrusted: Certificate[] = [];
  const parseErrors =
    blocks.length > 0 ? [] : [missingBlockError('certificate', files.join('\n')).message];
  for (const block of blocks) {
    try {
      const { certificate, isTrusted } = readWithTrust(block, 'serverAuth');
      if (isTrusted) usable.push(certificate);
      else distrusted.push(certificate);
    } catch (error) {
      parseErrors.push(messageOf(error));
    }
  }
  return { usable, distrusted, parseErrors };
}
