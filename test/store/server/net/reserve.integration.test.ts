/** Health probes to a member whose clients have used all the connections that its open file limit allows. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect as connectSecurely } from 'node:tls';
import { putRequest, rangeRequest } from '../../../../src/store/api/kv.ts';
import { CallNotStartedError, GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { run } from '../../../support/process.ts';
import { TestCa } from '../../client/certificates.ts';
import { Members, program } from '../members.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-reserve-'));
after(() => rmSync(directory, { recursive: true }));
const limited = join(directory, 'limited');
writeFileSync(limited, `#!/bin/sh\nulimit -n 220\nexec '${program}' "$@"\n`, { mode: 0o755 });

const host = '127.0.0.1';
const ca = new TestCa();
const { certFile, keyFile } = ca.issue('member', { names: `IP:${host}` });
const tlsOptions = { host, ca: ca.cert };
const empty = new Uint8Array(0);

for (const scheme of ['http', 'https']) {
  test(`over ${scheme}, health probes are served at the connection limit, and other calls are not`, async (t) => {
    const isSecure = scheme === 'https';
    const [metricsPort = 0] = await freePorts(1);
    const flags = [
      ...['--listen-metrics-urls', `${scheme}://${host}:${metricsPort}`],
      ...(isSecure ? ['--cert-file', certFile, '--key-file', keyFile, '--peer-auto-tls'] : []),
    ];
    const members = await Members.start(1, flags, limited);
    const [port = 0] = members.ports;
    /** Sends an HTTP request, and resolves to its status. The connection stays open. */
    const httpStatus = async (port: number, path: string, body?: object): Promise<number> => {
      const options = { ...tlsOptions, port, path, method: body ? 'POST' : 'GET', agent: false };
      const request = (isSecure ? secureRequest : plainRequest)(options).on('error', () => {});
      t.after(() => request.destroy());
      const [response] = await once(request.end(JSON.stringify(body)), 'response');
      return response.on('error', () => {}).statusCode;
    };
    const call = async (path: string, request: Uint8Array): Promise<Buffer> => {
      const socket = isSecure ? connectSecurely({ ...tlsOptions, port }) : connect(port, host);
      t.after(() => socket.destroy());
      return new GrpcClient(socket, host).unary(path, request);
    };
    const watch = (): Promise<number> =>
      httpStatus(port, '/v3/watch', { create_request: { key: 'YQ==' } });
    let watches = 0;
    while ((await watch()) === 200) watches++;
    assert.equal(watches, 28);
    // Open many connections that never finish a request or handshake. They must not lock out health probes, or use up
    // the file descriptors that storage needs.
    for (const target of [port, metricsPort, Number(new URL(members.peerUrlOf(0)).port)]) {
      for (let at = 0; at < 150; at++) {
        const socket = connect(target, host).on('error', () => {});
        t.after(() => socket.destroy());
        await new Promise((resolve) => socket.write(isSecure ? '\x16\x03' : 'GET', resolve));
      }
    }

    for (const path of ['/livez', '/readyz', '/health', '/metrics']) {
      assert.deepEqual(
        [await httpStatus(port, path), await httpStatus(metricsPort, path)],
        [200, 200],
        path,
      );
    }
    assert.equal(await httpStatus(port, '/v3/maintenance/status', {}), 200);
    await call('/grpc.health.v1.Health/Check', empty);
    await call('/etcdserverpb.KV/Range', rangeRequest.encode({ key: 'health' }));
    const endpoint = ['--endpoints', `${scheme}://${host}:${port}`, '--command-timeout', '1000'];
    const trust = isSecure ? ['--cacert', ca.certFile] : [];
    const doctor = await run(program, ['ctl', 'doctor', ...endpoint, ...trust]);
    assert.match(doctor.stdout, /too many connections/, doctor.stderr);

    assert.equal(await watch(), 503);
    const put = call('/etcdserverpb.KV/Put', putRequest.encode({ key: 'a' }));
    await assert.rejects(put, CallNotStartedError);
    const get = call('/etcdserverpb.KV/Range', rangeRequest.encode({ key: 'a' }));
    await assert.rejects(get, CallNotStartedError);
    assert.doesNotMatch(members.logOf(0), /EMFILE|client TLS handshake/);
  });
}
