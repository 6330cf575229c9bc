/** Certificates for tests, generated with openssl. */

import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';

export interface Certificate {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface CertificateOptions {
  readonly days?: number;
  /** The subject alternative names: `IP:127.0.0.1` or `DNS:example.org`. */
  readonly names?: string;
  /** The extended key usage, such as `serverAuth`. Default: unrestricted. */
  readonly usage?: string;
}

/** A CA that issues certificates. Its files are deleted after the tests. */
export class TestCa {
  readonly #directory = mkdtempSync(join(tmpdir(), 'raftwright-certificates-'));
  readonly certFile: string = join(this.#directory, 'ca.pem');
  readonly cert: Buffer;
  readonly #keyFile = join(this.#directory, 'ca.key');

  /** @param issuer the parent CA. Default: self-signed */
  constructor(issuer?: TestCa) {
    after(() => rmSync(this.#directory, { recursive: true }));
    this.#newKey(this.#keyFile);
    const [key, cert] = [this.#keyFile, this.certFile];
    if (issuer) issuer.#sign(key, cert, 'intermediate', 'basicConstraints=CA:TRUE');
    else openssl('req', '-x509', '-subj', '/CN=ca', '-key', key, '-out', cert);
    this.cert = readFileSync(this.certFile);
  }

  #newKey(file: string): void {
    const curve = ['-pkeyopt', 'ec_paramgen_curve:P-256', '-pkeyopt', 'ec_param_enc:named_curve'];
    openssl('genpkey', '-algorithm', 'EC', ...curve, '-out', file);
  }

  /** @param name becomes the common name */
  issue(name: string, options: CertificateOptions = {}): Certificate {
    const { days = 1, names = 'IP:127.0.0.1', usage } = options;
    const [certFile, keyFile] = [join(this.#directory, `${name}.pem`), join(this.#directory, name)];
    this.#newKey(keyFile);
    const uses = usage ? `\nextendedKeyUsage=${usage}` : '';
    this.#sign(keyFile, certFile, name, `subjectAltName=${names}${uses}`, days);
    return { certFile, keyFile, cert: readFileSync(certFile), key: readFileSync(keyFile) };
  }

  /** Returns a PEM-encoded CRL that revokes these certificates. */
  revoke(...revoked: readonly { readonly cert: Buffer }[]): string {
    const [index = '', config = '', list = ''] = ['index', 'config', 'list'].map((name) =>
      join(this.#directory, `crl.${name}`),
    );
    const serials = revoked.map(({ cert }) => new X509Certificate(cert).serialNumber);
    writeFileSync(
      index,
      serials
        .map((it) => `R\t490101000000Z\t200101000000Z,superseded\t${it}\t-\t/CN=${it}\n`)
        .join(''),
    );
    writeFileSync(config, `[ca]\ndefault_ca=it\n[it]\ndatabase=${index}\ndefault_md=sha256\n`);
    openssl(
      ...['ca', '-gencrl', '-config', config, '-crldays', '1', '-out', list],
      ...['-cert', this.certFile, '-keyfile', this.#keyFile],
    );
    return readFileSync(list, 'utf8');
  }

  #sign(keyFile: string, certFile: string, name: string, extensions: string, days = 1): void {
    const [request, extensionFile] = [`${certFile}.csr`, `${certFile}.ext`];
    writeFileSync(extensionFile, extensions);
    openssl('req', '-new', '-subj', `/CN=${name}`, '-key', keyFile, '-out', request);
    openssl(
      ...['x509', '-req', '-sha256', '-in', request, '-out', certFile, '-extfile', extensionFile],
      ...['-CA', this.certFile, '-CAkey', this.#keyFile, '-CAcreateserial', '-days', `${days}`],
    );
  }
}

function openssl(...args: readonly string[]): void {
  const { status, stderr, error } = spawnSync('openssl', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`openssl ${args.join(' ')}: ${error ?? stderr}`);
}
