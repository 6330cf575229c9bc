/** A node handles a corrupt SSTable of its MachineEngine like any other corrupt file. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Disk, nodeDisk } from '../../src/persistence/index.ts';
import type { MachineEngine } from '../../src/store/lsm/index.ts';
import { until } from '../cluster/transport/tcp-helpers.ts';
import { filesEndingIn, flipBit, longTimeout, TcpCluster } from './tcp-cluster.ts';
import { Words } from './words.ts';

const value = (at: number): string => `value ${at}`.padEnd(200);

/** The directories whose tables cannot be read. */
const unreadableDirectories = new Set<string>();

function diskAt(path: string): Disk {
  const disk = nodeDisk(path);
  const openToRead = disk.openToRead?.bind(disk) ?? assert.fail();
  const error = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });
  disk.openToRead = async (name) => {
    const file = await openToRead(name);
    return {
      close: () => file.close(),
      read: (...part) =>
        unreadableDirectories.has(path) ? Promise.reject(error) : file.read(...part),
    };
  };
  return disk;
}

async function startCluster(t: TestContext, rejoinAs?: 'voter') {
  // startNode creates several state machine instances, and runs the first one.
  const engines = new Map<string, MachineEngine>();
  const cluster = new TcpCluster(t, (directory) => {
    let isFirst = true;
    const machine = (): Words => {
      const created = new Words(`${directory}-words`, diskAt(`${directory}-words`));
      if (isFirst) engines.set(directory, created.files);
      isFirst = false;
      return created;
    };
    return {
      machine,
      settings: { snapshotEntries: 20, trailingEntries: 5 },
      ...(rejoinAs && { rejoinAs }),
    };
  });
  t.after(() => Promise.all([...engines.values()].map((engine) => engine.close())));
  await cluster.bootstrap(['first', '']);
  for (let at = 0; at < 50; at++)
    await cluster.nodeOf('c').command([`key ${at}`, value(at)], longTimeout);
  const engine = engines.get(join(cluster.root, 'c')) ?? assert.fail();
  await engine.engine.flush();
  await engine.engine.compacted();
  const tables = join(cluster.root, 'c-words');
  const corruptTables = async (): Promise<void> => {
    for (const table of filesEndingIn(tables, '.table')) await flipBit(table, 10).catch(() => {});
  };
  return { site: cluster, engine, tables, corruptTables };
}

test('a node repairs itself when a scrub finds a corrupt SSTable, and keeps its state machine object', async (t) => {
  const { site: cluster, engine, tables, corruptTables } = await startCluster(t, 'voter');
  await corruptTables();
  await cluster.untilReported('c', /intact again/);
  assert.match(cluster.eventsOf('c')[0]?.where ?? '', /c-words\/\d+\.table/);
  for (let at = 0; at < 50; at++)
    assert.equal(await cluster.nodeOf('c').query(`key ${at}`, longTimeout), value(at));
  assert.ok(await engine.engine.get(Buffer.from('key 7')));
  const [folder = ''] = filesEndingIn(join(tables, 'damaged'), 'Z');
  assert.notDeepEqual(filesEndingIn(folder, '.table'), []);
});

test('a node repairs itself when a command reads a corrupt SSTable', async (t) => {
  const { site: cluster, corruptTables } = await startCluster(t, 'voter');
  await corruptTables();
  await cluster.nodeOf('a').submit({ kind: 'command', command: ['first', 'new'] }, longTimeout);
  await cluster.untilReported('c', /intact again/);
  assert.equal(await cluster.nodeOf('c').query('first', longTimeout), 'new');
});

test('a corrupt SSTable halts a node with advice to set rejoinAs, and the node heals once it is set', async (t) => {
  const { site: cluster, engine, corruptTables } = await startCluster(t);
  await corruptTables();
  await cluster.nodeOf('a').command(['first', 'new'], longTimeout);
  assert.match(
    (await cluster.nodeOf('c').stopped) ?? '',
    /^\S+\.table.* is damaged: .*the option rejoinAs/,
  );
  await engine.close();
  const c = await cluster.start('c', { rejoinAs: 'voter' });
  await cluster.untilReported('c', /intact again/);
  assert.equal(await c.query('first', longTimeout), 'new');
});

test('a node retries after an SSTable read error, and resumes without quarantining any files', async (t) => {
  const { site: cluster, tables } = await startCluster(t, 'voter');
  unreadableDirectories.add(tables);
  await cluster.nodeOf('a').submit({ kind: 'command', command: ['first', 'new'] }, longTimeout);
  await cluster.untilReported('c', /\.table cannot be read: EIO/);
  await until('c has stopped its replica', () => cluster.nodeOf('c').leader === null);
  assert.match(cluster.probe('c', 'readyz'), /cannot be read/);
  assert.equal(cluster.probe('c', 'livez'), '');
  unreadableDirectories.delete(tables);
  await cluster.nodeOf('c').ready;
  assert.equal(await cluster.nodeOf('c').query('first', longTimeout), 'new');
  assert.deepEqual(
    [[...new Set(cluster.eventKindsOf('c'))], cluster.quarantineFoldersOf('c')],
    [['unreadable', 'healed'], []],
  );
});
