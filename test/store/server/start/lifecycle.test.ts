/** Tests cleanup after a failed in-process startup, and the order in which a member's components shut down. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { realHost } from '../../../../src/store/server/host.ts';
import { serve } from '../../../../src/store/server/serve.ts';
import { Lifetime } from '../../../../src/store/server/start/lifetime.ts';
import { freePorts } from '../../../support/free-ports.ts';

const log = (): void => {};

for (const taken of ['peer', 'client'] as const) {
  test(`a member that fails to bind its ${taken} port releases its directory and its other port`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-start-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const [peer, client] = await freePorts(2);
    const flags = parseMemberFlags(
      [
        `--data-dir=${directory}`,
        `--listen-peer-urls=http://127.0.0.1:${peer}`,
        `--listen-client-urls=http://127.0.0.1:${client}`,
      ],
      {},
    );
    const other = createServer().listen({ peer, client }[taken], '127.0.0.1');
    await once(other, 'listening');
    await assert.rejects(serve(flags, log), /EADDRINUSE/).finally(() => other.close());

    const member = await serve(flags, log);
    await member.ready;
    await member.stop();
    assert.equal(await member.ended, null);
  });
}

test('a member that cannot read its identity at startup closes the audit log', {
  skip: existsSync('/proc/self/stat') ? false : 'requires /proc to list open files',
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-start-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const auditLog = join(directory, 'audit');
  writeFileSync(join(directory, 'store.json'), '{"format":99}');
  const flags = parseMemberFlags([`--data-dir=${directory}`, `--audit-log=${auditLog}`], {});

  await assert.rejects(serve(flags, log), /format 99/);

  const { dev, ino } = statSync(auditLog);
  const open = readdirSync('/proc/self/fd').map((fd) =>
    statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false }),
  );
  assert.ok(!open.some((file) => file?.dev === dev && file.ino === ino));
});

test("a member's components close once and in a fixed order, even if one of them fails", async () => {
  const lifetime = new Lifetime({ flags: parseMemberFlags([], {}), host: realHost, log });
  const closed: string[] = [];
  for (const part of ['state', 'logStore', 'peers', 'guard', 'links', 'frontend'] as const) {
    lifetime.onShutdown(part, async () => {
      closed.push(part);
      if (part === 'guard') throw new Error('the disk is gone');
    });
  }

  await Promise.all([lifetime.end(), lifetime.end()]);

  assert.deepEqual(closed, ['peers', 'frontend', 'links', 'guard', 'state', 'logStore']);
  assert.equal(await lifetime.ended, 'the disk is gone');
});
