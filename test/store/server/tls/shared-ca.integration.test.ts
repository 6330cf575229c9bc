import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { startStore } from '../../../../src/store/embedded/index.ts';
import { usesOf } from '../../../../src/store/server/tls/certificate-uses.ts';
import { readCertificates } from '../../../../src/store/server/tls/certificates.ts';
import { sharedCaProblem } from '../../../../src/store/server/tls/shared-ca.ts';
import { hangMs, repositoryFile, run } from '../../../support/process.ts';
import { TestCa } from '../../client/certificates.ts';
import { filesOf, flagsOf, type Side } from './settings.ts';

const root = new TestCa();
const member = root.issue('member');

function warns(cas: { readonly [side in Side]?: TestCa }, ...flags: readonly string[]): boolean {
  const uses = (['peer', 'client'] as const).flatMap((side) => {
    const files = filesOf(side, [...flagsOf(side, member, cas[side]?.certFile), ...flags]);
    return usesOf({ side, files, urls: [], isRenewed: false }, readCertificates(files));
  });
  return sharedCaProblem(uses, Date.now()) !== null;
}

test('the shared-CA warning is raised if the peer port trusts the client CA, or the issuer of the client CA', () => {
  assert.ok(warns({ peer: root, client: root }));
  assert.ok(warns({ peer: root, client: new TestCa(root) }));
});

test('there is no shared-CA warning with separate CAs, allowed names, or clients without certificates', () => {
  assert.ok(!warns({ peer: root, client: new TestCa() }));
  assert.ok(!warns({ peer: new TestCa(root), client: new TestCa(root) }));
  assert.ok(!warns({ peer: root, client: root }, '--peer-cert-allowed-cn=member'));
  assert.ok(!warns({ peer: root, client: root }, '--peer-cert-allowed-hostname=127.0.0.1'));
  assert.ok(!warns({ peer: root }));
});

test('once authentication is enabled, the log and the doctor warn if clients and peers share a CA', async (t) => {
  const warning = /client certificates are accepted at the peer port.*peer-cert-allowed-cn/s;
  const { certFile, keyFile } = member;
  const lines: unknown[] = [];
  await using store = await startStore({
    tls: { certFile, keyFile, caFile: root.certFile },
    log: (...line) => lines.push(line),
    timeoutMs: hangMs,
  });
  const flags = [
    `--endpoints=${store.endpoints}`,
    `--cacert=${root.certFile}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
    '--command-timeout=60s',
  ];
  const ctl = (...args: readonly string[]) =>
    run(repositoryFile('bin/raftwright'), ['ctl', ...flags, ...args]);
  assert.doesNotMatch((await ctl('doctor')).stdout, warning);

  await ctl('user', 'add', 'root:secret');
  await ctl('user', 'grant-role', 'root', 'root');
  assert.equal((await ctl('auth', 'enable')).status, 0);
  while (!warning.test(JSON.stringify(lines))) await setTimeout(100, null, { signal: t.signal });
  assert.match((await ctl('--user=root:secret', 'doctor')).stdout, warning);
});
