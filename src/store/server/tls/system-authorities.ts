/** The authorities that the operating system trusts, from the places where Go looks for them. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const bundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** The contents of their files. Those that cannot be read are left out. */
export function readSystemAuthorities(): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories } = process.env;
  const listed = (directories || '/etc/ssl/certs:/etc/pki/tls/certs')
    .split(':')
    .flatMap((path) => orNone(() => readdirSync(path).map((name) => join(path, name))));
  return [file || (bundles.find(existsSync) ?? ''), ...listed].flatMap((path) =>
    orNone(() => (statSync(path).isFile() ? [readFileSync(path, 'utf8')] : [])),
  );
}

/** The items that a function finds, or none if it throws. */
export function orNone<Item>(find: () => Item[]): Item[] {
  try {
    return find();
  } catch {
    return [];
  }
}
