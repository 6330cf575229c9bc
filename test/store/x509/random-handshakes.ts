/** Generates random files for both sides of a handshake: chains, host names, and hand-edited PEM. */

import type { Rng } from '../../../src/lab/model/rng.ts';
import {
  address,
  type CertificateSpec,
  commonName,
  critical,
  type Extension,
  has,
  host,
  type IssuedCertificate,
  issue,
  issueCa,
  leaf,
  revoke,
  sequence,
} from './issue-certificates.ts';

/** The contents of the TLS files for one end of a connection. */
export interface Files {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  readonly crl?: Buffer;
}

export interface Handshake {
  readonly server: Files;
  readonly client: Files;
  /** The host that the client connects to. */
  readonly host: string;
}

const ipv4 = [10, 0, 0, 1];
const ipv6 = [0xfd, ...Array<number>(14).fill(0), 1];

const range = (bytes: readonly number[], fixed: number): Buffer =>
  address(
    ...bytes.map((byte, at) => (at < fixed ? byte : 0)),
    ...bytes.map((_, at) => (at < fixed ? 255 : 0)),
  );

const hosts = [
  'db.team.example',
  'DB.Team.example',
  'db.payroll.example',
  'team.example',
  'db_1.team.example',
  'db',
];
const patterns = [
  '*.team.example',
  'd*.team.example',
  '*.example',
  '*',
  'db.team.example.',
  '10.0.0.1',
];

/** Hosts to connect to, each with subject alternative names that match it or nearly match it. */
const targets: readonly (readonly [host: string, ...names: Buffer[]])[] = [
  ...hosts.map(
    (name) =>
      [name, host(name), host(name.toLowerCase()), host(name.replace(/^\w+/, '*'))] as const,
  ),
  ['db.team.example.', host('db.team.example'), host('db.team.example.'), host('*.team.example')],
  [
    'a.db.team.example',
    host('*.db.team.example'),
    host('*.team.example'),
    host('*.*.team.example'),
  ],
  ['10.0.0.1', address(...ipv4), host('10.0.0.1')],
  ['::ffff:10.0.0.1', address(...ipv4)],
  ['FD00:0::1', address(...ipv6)],
];

const constraints = [
  ...['team.example', '.team.example', 'TEAM.example', 'example', 'db.payroll.example'].map(host),
  ...[range(ipv4, 1), range(ipv6, 1), range(ipv6, 0)],
];

const lines = (change: (all: string[]) => string[]) => (block: string) =>
  `${change(block.trimEnd().split('\n')).join('\n')}\n`;

/** Typical edits of a PEM block. Some of them disable the block. */
const edits: readonly ((block: string) => string)[] = [
  (block) => `# ${block}`,
  (block) => `#${block}`,
  (block) => ` ${block}`,
  (block) => block.slice(1),
  (block) => block.replace('-----END', '# -----END'),
  (block) => block.replace('BEGIN', 'begin'),
  (block) => block.replace('END ', 'END OLD '),
  (block) => block.replace('-----\n', '----- # old\n'),
  (block) => block.replace(/\n$/, ' # old\n'),
  (block) => block.trimEnd(),
  (block) => block.replaceAll('\n', '\r\n'),
  (block) => block.replaceAll('\n', '\r'),
  (block) => block.replaceAll('\n', '\\n'),
  (block) => block.replaceAll('\n', ' '),
  (block) => block.replaceAll('\n', ' \t\n'),
  (block) => block.replaceAll('\n', '\n\n'),
  (block) => block.replace('\n', '\nComment: old\n'),
  (block) => `Bag Attributes\n    friendlyName: ENCRYPTED\n${block}`,
  (block) =>
    `# Keep the lines -----BEGIN CERTIFICATE----- and -----END CERTIFICATE-----.\n${block}`,
  (block) => `<!--\n${block}-->\n`,
  (block) => `${block.slice(0, 100)}\n${block}`,
  lines((all) => all.map((line) => `# ${line}`)),
  lines((all) => all.map((line) => `  ${line}`)),
  lines((all) => all.map((line, at) => (at === 1 ? `#${line}` : line))),
  lines((all) => all.map((line) => (line.startsWith('-') ? line : `\t${line}`))),
  lines((all) => [...all.slice(0, 1), all.slice(1, -1).join(''), ...all.slice(-1)]),
  lines((all) => all.slice(1)),
  lines((all) => all.slice(0, -1)),
];

const plainRoot = issueCa(null);
const plain = leaf(plainRoot);
const unrelatedCa = issueCa(null);

function randomSpec(rng: Rng, extensions: readonly Extension[]): CertificateSpec {
  const unusualExtensions = [
    has.purposes('server'),
    has.purposes('client'),
    has.purposes('any'),
    has.usage('sign', 'encipher'),
    has.nsCertType(0x20),
    has.issuerKeyId('other'),
    critical(has.unknown()),
  ];
  return {
    extensions: [...extensions, ...(rng.chance(0.15) ? [rng.pick(unusualExtensions)] : [])],
    ...(rng.chance(0.02) && { days: [-9, -1] }),
  };
}

function randomCa(rng: Rng, issuer: IssuedCertificate | null): IssuedCertificate {
  const some = rng.times(1 + rng.below(2), () => rng.pick(constraints));
  const limits = [has.constraints(some), has.constraints([], some), has.ca(rng.below(2))];
  const spec = randomSpec(rng, rng.chance(0.35) ? [rng.pick(limits)] : []);
  return issueCa(issuer, { ...spec, hash: rng.chance(0.03) ? 'sha1' : 'sha256' });
}

/**
 * Generates the files for a handshake. `randomSide` gets a random chain, and the other side an ordinary certificate.
 */
export function randomHandshake(rng: Rng, randomSide: 'server' | 'client'): Handshake {
  const fileOf = (blocks: readonly string[]): string =>
    blocks.map((block) => (rng.chance(0.12) ? rng.pick(edits)(block) : block)).join('');
  const certsOf = (all: readonly IssuedCertificate[]): string[] => all.map(({ cert }) => cert);
  const maybe = <Item>(probability: number, item: Item): Item[] =>
    rng.chance(probability) ? [item] : [];

  const root = randomCa(rng, null);
  const intermediates: IssuedCertificate[] = [];
  for (let remaining = rng.below(3); remaining > 0; remaining--)
    intermediates.unshift(randomCa(rng, intermediates[0] ?? root));
  const [dialledHost, ...matching] = rng.pick(targets);
  const names = [
    ...maybe(0.85, rng.pick(matching)),
    ...maybe(0.3, host(rng.pick([...hosts, ...patterns]))),
  ];
  const endEntity = issue(intermediates[0] ?? root, {
    ...randomSpec(rng, names.length > 0 ? [has.names(...names)] : []),
    subject: sequence(commonName(dialledHost)),
  });
  const extraCertificates = [...intermediates, ...maybe(0.2, root), ...maybe(0.1, unrelatedCa)];
  if (rng.chance(0.2)) extraCertificates.reverse();
  const trusted = rng.chance(0.8) ? root : rng.pick([endEntity, ...intermediates]);
  const isOneFile = rng.chance(0.2);
  const cert = fileOf([
    ...certsOf([endEntity, ...extraCertificates]),
    ...(isOneFile ? [endEntity.key] : []),
  ]);
  const presenter = { cert, key: isOneFile ? cert : fileOf([endEntity.key]), ca: plainRoot.cert };
  const ca = fileOf(certsOf([...maybe(0.5, unrelatedCa), trusted, ...maybe(0.5, plainRoot)]));
  const verifier = { cert: plain.cert, key: plain.key, ca };
  if (randomSide === 'server') return { server: presenter, client: verifier, host: dialledHost };
  // etcd applies a CRL only to inbound connections.
  const crl = revoke(root, [plain, ...maybe(0.15, rng.pick([endEntity, ...intermediates]))]);
  return { server: { ...verifier, crl }, client: presenter, host: '127.0.0.1' };
}
