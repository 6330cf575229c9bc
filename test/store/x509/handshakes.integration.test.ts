/**
 * End-to-end TLS handshakes with random PEM files. As client and as server, raftwright must agree with etcd's Go code.
 */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { connectTo } from '../../../src/cluster/transport/tcp/hello.ts';
import { Rng } from '../../../src/lab/model/rng.ts';
import { connectSecurely } from '../../../src/store/client/tls-connect.ts';
import { readTls } from '../../../src/store/client/tls-options.ts';
import { SecureServer } from '../../../src/store/server/net/secure-server.ts';
import { readCertificates } from '../../../src/store/server/tls/certificates.ts';
import { isDeep } from '../../support/tiers.ts';
import { needsEtcd } from '../client/stores.ts';
import { filesOf, flagsOf, type Side } from '../server/tls/settings.ts';
import { type Files, type Handshake, randomHandshake } from './random-handshakes.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-tls-'));
after(() => rmSync(directory, { recursive: true }));

const paths = { go: join(directory, 'go'), member: join(directory, 'member') };

/** Writes the PEM files for one end of the connection, and returns their paths. */
function saveFiles(side: string, files: Files): { readonly [file: string]: string } {
  const pathOf = (file: string): string => join(directory, `${side}.${file}`);
  for (const [file, contents] of Object.entries(files)) writeFileSync(pathOf(file), contents);
  return Object.fromEntries(Object.keys(files).map((file) => [file, pathOf(file)]));
}

function settingsOf(
  side: Side,
  { cert = '', key = '', ca, crl = '' }: ReturnType<typeof saveFiles>,
) {
  const flags = flagsOf(side, { certFile: cert, keyFile: key }, ca);
  return readCertificates(filesOf(side, [...flags, `--${side}-crl-file=${crl}`]));
}

/** Waits for the outcome of a connection. Resolves to `ok`, or to a description of the failure. */
function connectionOutcome(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', () => resolve('ok')).once('close', () => resolve('closed'));
    socket.on('error', (error) => resolve(String(error)));
  });
}

/** Starts the Go program in test/support/etcd/handshake. */
function startGo(): (command: object) => Promise<string> {
  const child = spawn('handshake', { stdio: ['pipe', 'pipe', 'inherit'] });
  after(() => child.stdin.end());
  const responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return async (command) => {
    child.stdin.write(`${JSON.stringify(command)}\n`);
    const { done, value } = await responses.next();
    assert.ok(!done);
    return value;
  };
}

/** Returns the handshake outcome for each combination of client and server implementation. */
async function outcomesOf(go: ReturnType<typeof startGo>, { host, ...files }: Handshake) {
  const [server, client] = [saveFiles('server', files.server), saveFiles('client', files.client)];
  let port: SecureServer | undefined;
  const startMember = async (): Promise<string> => {
    const greet = (socket: Socket) => socket.on('error', () => {}).end('welcome');
    port = new SecureServer(settingsOf('client', server), undefined, greet);
    await once(port.listen(paths.member), 'listening');
    return 'ok';
  };
  const starts = {
    go: await go({ verb: 'listen', path: paths.go, ...server }),
    member: await startMember().catch(String),
  };
  const dialers = {
    go: (path: string) => go({ verb: 'call', path, host, ...client }),
    client: async (path: string) =>
      connectionOutcome(connectSecurely({ host, port: 0, path }, readTls(files.client))),
    async member(path: string) {
      const address = { host, port: 0, path, isPlain: false };
      return connectionOutcome(connectTo(address, settingsOf('peer', client), () => {}));
    },
  };
  const outcomes: { [pair: string]: string } = {};
  for (const listener of ['go', 'member'] as const) {
    for (const [dialer, call] of Object.entries(dialers)) {
      const start = starts[listener];
      outcomes[`${dialer} calls ${listener}`] =
        start === 'ok' ? await call(paths[listener]).catch(String) : start;
    }
  }
  if (port) await once(port.close(), 'close');
  return outcomes;
}

const first = Number(process.env['HANDSHAKE_SEED'] ?? 1);
const count = isDeep ? 400 : 150;

for (const randomSide of ['server', 'client'] as const) {
  test(
    `random ${randomSide} certificate files give the same handshake result as in etcd`,
    needsEtcd,
    async () => {
      const go = startGo();
      let accepted = 0;
      for (let seed = first; seed < first + count; seed++) {
        const handshake = randomHandshake(new Rng(seed), randomSide);
        const outcomes = await outcomesOf(go, handshake);
        const good = Object.values(outcomes).filter((it) => it === 'ok').length;
        const details = inspect({ seed, host: handshake.host, outcomes });
        assert.ok(good === 0 || good === Object.keys(outcomes).length, details);
        if (good > 0) accepted++;
      }
      assert.ok(accepted > count / 5 && accepted < (count * 4) / 5, `${accepted} were accepted`);
    },
  );
}
