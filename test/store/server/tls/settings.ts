/** Builds TLS settings for tests from command-line flags. */

import assert from 'node:assert/strict';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import type { CertificateFiles } from '../../../../src/store/server/tls/certificates.ts';

export type Side = 'client' | 'peer';

/** The flags for a certificate, and for a CA if there is one. */
export function flagsOf(
  side: Side,
  { certFile, keyFile }: { readonly certFile: string; readonly keyFile: string },
  ca = '',
): string[] {
  const flags = [`cert-file=${certFile}`, `key-file=${keyFile}`, `trusted-ca-file=${ca}`];
  return flags.map((flag) => `--${side === 'peer' ? 'peer-' : ''}${flag}`);
}

/** The settings of a member that listens at an https address for this side. */
export function filesOf(side: Side, flags: readonly string[]): CertificateFiles {
  const listen = `--listen-${side}-urls=https://127.0.0.1:1`;
  const files = parseMemberFlags([listen, ...flags], {})[`${side}Tls`];
  assert.ok(files);
  return files;
}
