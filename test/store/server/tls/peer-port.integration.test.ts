/** With the same flags, the peer and metrics ports accept the same certificates as etcd's. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import { frame } from '../../../../src/cluster/transport/tcp/frames.ts';
import { helloBody } from '../../../../src/cluster/transport/tcp/hello.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { Child, repositoryFile } from '../../../support/process.ts';
import { type Certificate, TestCa } from '../../client/certificates.ts';
import { needsEtcd } from '../../client/stores.ts';
import { flagsOf } from './settings.ts';

const ca = new TestCa();
const own = ca.issue('member');

/** Whether a certificate with these names may connect from 127.0.0.1. The hosts file answers every lookup. */
const isAccepted: { readonly [names: string]: boolean } = {
  'IP:127.0.0.1': true,
  'DNS:localhost': true,
  'IP:127.0.0.77,DNS:localhost': true,
  'email:reports@example.com': true,
  'IP:127.0.0.77': false,
  'DNS:127.0.0.77': false,
  'DNS:*.localhost': false,
  'DNS:*.0.0.1': false,
  'IP:127.0.0.77,DNS:*.example': false,
};
const certificates = Object.keys(isAccepted).map(
  (names, at) => [names, ca.issue(`client${at}`, { names })] as const,
);

const hello = { cluster: '', from: 'b', to: 'a', incarnation: '', isDurable: true };

const servers = {
  raftwright: {
    command: [repositoryFile('bin/raftwright'), 'serve'],
    request: frame('hello', helloBody(hello)),
    // The member looks at the hello frame only after it has accepted the certificate.
    acceptance: /cluster/,
  },
  etcd: { command: ['etcd'], request: 'GET /version HTTP/1.0\r\n\r\n', acceptance: /200 OK/ },
} as const;

const healthProbe = { request: 'GET /livez HTTP/1.0\r\n\r\n', acceptance: /^HTTP/ };

async function outcomesOf(
  t: TestContext,
  name: keyof typeof servers,
  target: 'peer' | 'metrics',
  ...flags: string[]
) {
  const { command } = servers[name];
  const { request, acceptance } = target === 'peer' ? servers[name] : healthProbe;
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-peer-port-'));
  const [clientPort, peerPort = 0, metricsPort = 0] = await freePorts(3);
  const port = target === 'peer' ? peerPort : metricsPort;
  const [url, peer] = [`http://127.0.0.1:${clientPort}`, `https://127.0.0.1:${peerPort}`];
  const server = new Child(command[0], [
    ...command.slice(1),
    ...['--data-dir', directory, '--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...[
      '--listen-metrics-urls',
      `https://127.0.0.1:${metricsPort}`,
      ...flagsOf('client', own, ca.certFile),
    ],
    ...['--initial-cluster', `default=${peer}`, ...flagsOf('peer', own, ca.certFile), ...flags],
  ]);
  t.after(async () => {
    server.process.kill('SIGKILL');
    await server.ended;
    rmSync(directory, { recursive: true });
  });
  await server.until(
    ({ stderr }) =>
      stderr.includes('ready to serve client requests') && /serving metrics/.test(stderr),
  );
  const accepts = async ({ cert, key }: Certificate): Promise<boolean> => {
    const socket = connect({ host: '127.0.0.1', port, cert, key, ca: ca.cert });
    socket.write(request);
    const response = await Promise.race([once(socket, 'data'), once(socket, 'close')]).catch(
      () => '',
    );
    socket.destroy();
    return acceptance.test(String(response));
  };
  const outcomes: { [names: string]: boolean } = {};
  for (const [names, certificate] of certificates) outcomes[names] = await accepts(certificate);
  return outcomes;
}

for (const name of ['raftwright', 'etcd'] as const) {
  const options = name === 'etcd' ? needsEtcd : {};

  for (const port of ['peer', 'metrics'] as const)
    test(
      `${name} compares the names in a certificate with its source address at the ${port} port`,
      options,
      async (t) => {
        assert.deepEqual(await outcomesOf(t, name, port), isAccepted);
      },
    );

  test(
    `${name} accepts any address with --peer-skip-client-san-verification`,
    options,
    async (t) => {
      const outcomes = await outcomesOf(t, name, 'peer', '--peer-skip-client-san-verification');
      assert.deepEqual(new Set(Object.values(outcomes)), new Set([true]));
    },
  );
}
