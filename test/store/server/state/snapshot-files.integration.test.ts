/** Tests snapshots that consist of the storage engine's SSTables. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { leaseLeasesResponse } from '../../../../src/store/api/lease.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { StoreClient } from '../backups.ts';
import { Members } from '../members.ts';

const flags = ['--snapshot-count', '40', '--corrupt-check-time', '0'];

test("a killed member catches up by receiving the leader's table files", async () => {
  const members = await Members.start(3, flags);
  const first = await StoreClient.of(members, 0);
  const write = async (from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at++) await first.put(`key ${at % 70}`, `value ${at}`);
  };
  await write(0, 100);
  await members.kill(2);
  await write(100, 300);
  const { kvs } = await first.all();
  await members.restart(2);
  const last = await StoreClient.of(members, 2);
  assert.deepEqual((await last.all()).kvs, kvs);
  const tables = readdirSync(join(members.directoryOf(2), 'state')).filter((name) =>
    name.endsWith('.table'),
  );
  assert.ok(tables.length > 0);
  for (const each of [first, last]) each.close();

  await Promise.all([0, 1, 2].map((at) => members.kill(at)));
  await Promise.all([0, 1, 2].map((at) => members.restart(at)));
  const again = await StoreClient.of(members, 1);
  assert.deepEqual((await again.all()).kvs, kvs);
  again.close();
  await members.kill(2);
  const restored = await Members.startFromBackup(1, members.directoryOf(2));
  const client = await StoreClient.of(restored);
  assert.deepEqual((await client.all()).kvs, kvs);
  client.close();
});

test('a data directory written before the LSM storage engine existed is migrated', async () => {
  const earlier = repositoryFile('test/store/server/earlier-member');
  const members = await Members.startOnCopy(earlier, ['--snapshot-count', '20']);
  for (const hasNewSnapshot of [false, true]) {
    const client = await StoreClient.of(members);
    const { kvs, revision } = await client.all({ maxModRevision: 74 });
    assert.equal(revision, hasNewSnapshot ? 104 : 74);
    assert.deepEqual(
      kvs.map(({ key, value, version }) => [key, value, version]),
      [
        ['key 0', 'value 63', 7],
        ['key 1', 'value 64', 8],
        ['key 2', 'value 65', 8],
        ['key 4', 'last', 9],
        ['key 5', 'value 68', 8],
        ['key 6', 'value 69', 8],
        ['key 7', 'value 70', 8],
        ['key 8', 'value 62', 7],
        ['leased', 'yes', 1],
      ],
    );
    const before = await client.all({ revision: 50 });
    assert.equal(before.kvs.find(({ key }) => key === 'key 4')?.value, 'value 49');
    await assert.rejects(client.all({ revision: 39 }), /has been compacted/);
    const { leases } = leaseLeasesResponse.decode(await client.call('Lease/LeaseLeases'));
    assert.equal(leases.length, 1);
    for (let at = 0; at < 30; at++) await client.put('new', `${at}`);
    client.close();
    await members.kill(0);
    await members.restart(0);
  }
});

test('both a failed startup and wal verify name the corrupt table', async () => {
  const earlier = repositoryFile('test/store/server/earlier-member');
  const members = await Members.startOnCopy(earlier, ['--snapshot-count', '20']);
  const client = await StoreClient.of(members);
  const directory = members.directoryOf(0);
  const hasFiles = (name: string): boolean => {
    try {
      return readFileSync(join(directory, name)).includes('rwfiles1');
    } catch {
      return false; // deleted just now
    }
  };
  // Wait for two snapshots with SSTables: the second shows that the first has taken effect. An earlier snapshot may
  // still use the old inline format.
  const found = new Set<string>();
  while (found.size < 2) {
    await client.put('new', 'value');
    const names = readdirSync(directory).filter((name) => name.endsWith('.snapshot'));
    for (const name of names.filter(hasFiles)) found.add(name);
  }
  client.close();
  await members.kill(0);
  const verify = () => run(repositoryFile('bin/raftwright'), ['wal', 'verify', directory]);
  const intact = await verify();
  assert.equal(intact.status, 0, intact.stdout);
  const [, count] = /^tables {4}(\d+) in state\//m.exec(intact.stdout) ?? [];
  assert.ok(Number(count) > 0, intact.stdout);
  const tables = join(directory, 'state');
  for (const table of readdirSync(tables).filter((name) => name.endsWith('.table'))) {
    const bytes = readFileSync(join(tables, table));
    bytes[9] = (bytes[9] as number) ^ 1;
    writeFileSync(join(tables, table), bytes);
  }
  const corrupt = await verify();
  assert.equal(corrupt.status, 1);
  assert.match(corrupt.stdout, /^damaged {3}state\/\d+\.table, byte 0: checksum mismatch/m);
  assert.match(
    await members.startExpectingFailure(0),
    /state\/\d+\.table, byte 0 is damaged: checksum mismatch.*wal verify/,
  );
});
