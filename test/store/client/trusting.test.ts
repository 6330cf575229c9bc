/** Which servers the client trusts. test/store/x509 compares its verdicts with Go's. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createServer,
  type DetailedPeerCertificate,
} from 'node:tls';
import { connectSecurely } from '../../../src/store/client/trusting.ts';
import { parseAddress } from '../../../src/transport/index.ts';
import { addressOf, listening } from '../../transport/tcp-world.ts';
import {
  authority,
  commonName,
  has,
  host,
  type Issued,
  issue,
  pemOf,
  sequence,
} from '../x509/issuing.ts';

const root = authority(null);
const team = authority(root, { extensions: [has.constraints([host('team.example')])] });

const named = (...names: readonly string[]): Issued =>
  issue(team, { subject: sequence(...names.map((name) => commonName(name))) });

/** `accepted`, or why the client refuses a server that shows this certificate and the team's. */
async function verdictOn(own: Issued, options: ConnectionOptions): Promise<string> {
  const server = createServer({ cert: pemOf([own, team]), key: own.key }, (socket) => {
    socket.on('error', () => {}).end('accepted');
  });
  const { host, port } = parseAddress(addressOf(await listening(server)));
  const socket = connectSecurely({ ca: root.cert, ...options, host, port });
  const verdict = await new Promise((resolve) => socket.on('data', resolve).on('error', resolve));
  server.close();
  return String(verdict);
}

test('a common name does not stand for a host, so it cannot evade name constraints', async () => {
  const servername = 'db.team.example';
  const proper = issue(team, { extensions: [has.names(host(servername))] });
  assert.equal(await verdictOn(proper, { servername }), 'accepted');
  for (const name of [servername, 'db.payroll.example']) {
    const verdict = await verdictOn(named(name), { servername: name });
    assert.match(verdict, /not for the host db.*common name does not count/);
  }
});

test("with a program's own check of the host, name constraints cover common names", async () => {
  const verdict = (own: Issued, servername: string) =>
    verdictOn(own, { servername, checkServerIdentity });
  assert.equal(await verdict(named('db.team.example'), 'db.team.example'), 'accepted');
  assert.match(await verdict(named('db.team.example'), 'web.team.example'), /not cert's CN/);
  for (const own of [
    named('db.payroll.example'),
    named('*.payroll.example'),
    named('db.payroll.example', 'db.team.example'),
  ]) {
    assert.match(await verdict(own, 'db.payroll.example'), /name constraints that forbid/);
  }
});

test("a program's own check gets the path up to the trusted authority", async () => {
  const issuers: unknown[] = [];
  const pin = (_: string, shown: object): undefined => {
    const { issuerCertificate: first } = shown as DetailedPeerCertificate;
    const second = first.issuerCertificate;
    issuers.push(...[first, second, second.issuerCertificate].map(({ raw }) => raw));
  };
  assert.equal(await verdictOn(named('db'), { checkServerIdentity: pin }), 'accepted');
  const derOf = ({ cert }: Issued) => Buffer.from(cert.replace(/-----.*/g, ''), 'base64');
  assert.deepEqual(issuers, [team, root, root].map(derOf));
});
