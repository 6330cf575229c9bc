/** The CAs that the operating system trusts, from the places where Go looks for them. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Block,
  type Certificate,
  certificateBlocksIn,
  certificateOf,
} from '../../x509/index.ts';

const bundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

let cached: readonly Certificate[] | undefined;

/** The system's certificate authorities. As in Go, they are read once, and those that cannot be read are left out. */
export function systemCas(): readonly Certificate[] {
  cached ??= distinct(readFiles().flatMap(certificateBlocksIn).filter(isPlain)).flatMap((block) =>
    orNone(() => [certificateOf(block)]),
  );
  return cached;
}

/** Whether Go would load this PEM block as a system CA. That rule is stricter than etcd's rule for its own CA files. */
const isPlain = ({ label, headers }: Block): boolean =>
  label === 'CERTIFICATE' && headers.length === 0;

/** Removes duplicates, because most CAs appear in several files. */
const distinct = (blocks: readonly Block[]): Block[] => [
  ...new Map(blocks.map((block) => [block.bytes.toString('latin1'), block])).values(),
];

function readFiles(): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories } = process.env;
  const listed = (directories || '/etc/ssl/certs:/etc/pki/tls/certs')
    .split(':')
    .flatMap((path) => orNone(() => readdirSync(path).map((name) => join(path, name))));
  return [file || (bundles.find(existsSync) ?? ''), ...listed].flatMap((path) =>
    orNone(() => (statSync(path).isFile() ? [readFileSync(path, 'utf8')] : [])),
  );
}

/** The items that a function finds, or none if it throws. */
function orNone<Item>(find: () => Item[]): Item[] {
  try {
    return find();
  } catch {
    return [];
  }
}
