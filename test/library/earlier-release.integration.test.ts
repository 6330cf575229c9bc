/** Compatibility of this version with the nodes of the previous release, and the stored data of all releases. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import * as current from '../../src/library/index.ts';
import { eventLoopClock, until } from '../cluster/transport/tcp-helpers.ts';
import { earlierLibrary, oldestPeer, releases } from '../store/server/earlier-version.ts';
import { Sum, type SumNode } from './cluster.ts';
import { longTimeout, TcpCluster } from './tcp-cluster.ts';

const earlier = await earlierLibrary(releases['0.5.0']);
const previous = await earlierLibrary(releases['0.6.0']);
const latest = await earlierLibrary(oldestPeer);

/** Keeps a note for each command, and returns the command's version. */
class Notes {
  notes: { text: string | undefined }[] = [];

  apply({ text }: { text?: string }, version = 0): number {
    this.notes.push({ text });
    return version;
  }

  query(): number {
    return this.notes.length;
  }

  snapshot(): Notes['notes'] {
    return this.notes;
  }

  restore(notes: Notes['notes']): void {
    this.notes = notes;
  }
}

const options = () => ({ machine: () => new Notes(), machineVersion: 2 });
const note = { text: 'a' };

for (const [version, commit] of Object.entries(releases)) {
  test(`a stopped cluster of ${version} starts with the same state, and has an identity`, async (t) => {
    const machine = () => {
      const notes = new Notes();
      return Object.assign(notes, {
        query: () => notes.notes.map(({ text }) => text).join(),
      }) as Omit<Notes, 'query'> & { query(): string | number };
    };
    const cluster = new TcpCluster(t, () => ({ machine }));
    cluster.library = await earlierLibrary(commit);
    await cluster.bootstrap(note);
    // Node a will start from a snapshot and the log after it, and the others from the log alone.
    const node = await cluster.start('a', { settings: { snapshotEntries: 10 } });
    const texts = Array.from({ length: 25 }, (_, at) => `note ${at}`);
    for (const text of texts) await node.command({ text }, longTimeout);
    await until('a has taken a snapshot', () => node.status().snapshotIndex > 0);
    for (const id of 'abc') await cluster.nodeOf(id).stop();

    cluster.library = current;
    for (const id of 'abc') await cluster.start(id);
    await cluster.nodeOf('b').command({ text: 'last' }, longTimeout);
    const expected = ['a', 'a', 'a', ...texts, 'last'].join();
    for (const id of 'abc')
      assert.equal(await cluster.nodeOf(id).query(null, longTimeout), expected);
    const hasIdentity = (id: string): boolean => {
      const file = join(cluster.root, id, 'cluster.json');
      return existsSync(file) && JSON.parse(readFileSync(file, 'utf8')).state.cluster !== null;
    };
    await until('all nodes have saved the cluster ID', () => [...'abc'].every(hasIdentity));
    assert.equal(new Set([...'abc'].map((id) => cluster.clusterIdOf(id))).size, 1);
  });
}

for (const version of ['0.1.0', '0.2.0', '0.3.0', '0.4.0'] as const) {
  test(`a node rejects peers of ${version}, and reports how to upgrade`, async (t) => {
    const cluster = new TcpCluster(t, () => ({ machine: () => new Notes() }));
    const library = await earlierLibrary(releases[version]);
    cluster.library = library;
    await cluster.bootstrap(note);
    const { addresses } = cluster;
    const reasons = { sent: [] as string[], received: [] as string[] };
    const onRefused = (_: string, reason: string): void => void reasons.received.push(reason);
    const onTurnedAway = (_: unknown, reason: string): void => void reasons.sent.push(reason);
    await cluster.start('b', {
      network: new library.TcpNetwork({ addresses, observer: { onRefused } }),
    });
    cluster.library = current;
    await cluster.start('a', {
      network: new current.TcpNetwork({ addresses, observer: { onTurnedAway } }),
    });
    const hasAdvice = (reason: string): boolean =>
      reason.includes('upgrade all nodes to 0.8.0 first');
    await until('a reports the rejection', () => reasons.sent.some(hasAdvice));
    // The hello frame of 0.2.0 looks like that of a node without a data directory, so only its welcome is rejected.
    if (version !== '0.2.0')
      await until('b receives the reason', () => reasons.received.some(hasAdvice));
    assert.equal(await cluster.nodeOf('b').query(null, longTimeout), 3);
  });
}

test('nodes of 0.8.0 can be upgraded one at a time, and downgraded again', async (t) => {
  const divergences: current.Divergence[] = [];
  const overrides = {
    settings: { snapshotEntries: 12 },
    observer: { onDiverged: (divergence: current.Divergence) => divergences.push(divergence) },
  };
  const cluster = new TcpCluster(t, options);
  cluster.library = latest;
  await cluster.bootstrap(note, overrides);
  await until(
    'all nodes have reported machine version 2',
    () => cluster.nodeOf('a').commandVersion === 2,
  );
  cluster.library = current;
  for (const id of 'abc') {
    const node = await cluster.start(id, overrides);
    assert.equal(await node.command(note, longTimeout), 2);
    // Wait long enough for nodes of the two releases to compare their states.
    await new Promise<void>((resolve) => eventLoopClock.after(7000, resolve));
  }
  cluster.library = latest;
  const downgraded = await cluster.start('a', overrides);
  assert.equal(await downgraded.query(null, longTimeout), 6);
  assert.deepEqual(divergences, []);
});

for (const [leader, upgraded] of [
  ['an upgraded', 'ac'],
  ['a 0.8.0', 'c'],
] as const) {
  test(`a wiped voter rejoins during an upgrade, under ${leader} leader`, async (t) => {
    const cluster = new TcpCluster(t, () => ({ ...options(), rejoinAs: 'voter' as const }));
    cluster.library = latest;
    await cluster.bootstrap(note);
    await cluster.nodeOf('c').stop();
    await rm(join(cluster.root, 'c'), { recursive: true });
    cluster.library = upgraded.includes('a') ? current : latest;
    const preferred = await cluster.start('a', { settings: { priority: 1 } });
    await until('a leads', () => preferred.leader === 'a');
    cluster.library = current;
    const wiped = await cluster.start('c');
    await wiped.ready;
    assert.deepEqual(wiped.status().membership.voters.toSorted(), ['a', 'b', 'c']);
  });
}

test('a cluster that halted under 0.5.0 because a snapshot field was undefined starts after an upgrade', async (t) => {
  const cluster = new TcpCluster(t, options, ['a']);
  cluster.library = earlier;
  await cluster.bootstrap({});
  assert.match(`${await cluster.nodeOf('a').stopped}`, /text is undefined/);
  cluster.library = current;
  const versions: number[] = [];
  class Logging extends Notes {
    override apply(command: { text?: string }, version = 0): number {
      versions.push(version);
      return super.apply(command, version);
    }
  }
  const node = await cluster.start('a', { machine: () => new Logging() });
  await node.command(note, longTimeout);
  assert.deepEqual(versions, [0, 2], 'the logged command keeps the version that 0.5.0 gave it');
});

test('a node that halted under 0.5.0 because its snapshot listed items in a different order starts after an upgrade', async (t) => {
  class Reversed extends Notes {
    override snapshot(): Notes['notes'] {
      return this.notes.toReversed();
    }
  }
  const reversed = { machine: () => new Reversed() };
  const cluster = new TcpCluster(t, options);
  cluster.library = earlier;
  await cluster.bootstrap(note);
  const stopping = await cluster.start('c', reversed);
  await cluster.nodeOf('a').command({ text: 'b' }, longTimeout);
  assert.match(`${await stopping.stopped}`, /different states/);
  for (const id of 'ab') await cluster.nodeOf(id).stop();
  cluster.library = current;
  for (const id of 'ab') await cluster.start(id);
  assert.equal(await (await cluster.start('c', reversed)).query(null, longTimeout), 4);
});

test('a backup or data directory written by 0.5.0 keeps its state machine version when it is restored', async (t) => {
  const cluster = new TcpCluster(t, options, ['a']);
  cluster.library = earlier;
  await cluster.bootstrap(note);
  await cluster.nodeOf('a').backup(join(cluster.root, 'backup'), longTimeout);
  cluster.library = current;
  for (const source of ['backup', 'a']) {
    const backup = join(cluster.root, source);
    const node = await cluster.start('a', { backup, cluster: 'new', storage: 'memory' });
    assert.equal(await node.command(note, longTimeout), 2);
    assert.equal(await node.query(null, longTimeout), 2);
  }
});

/** A program whose machine starts with this many notes. */
const program = (machineVersion: number, count: number) => ({
  machineVersion,
  machine: () => Object.assign(new Notes(), { notes: Array(count).fill(note) }),
});

test('a log of 0.6.0 is replayed from its recorded initial state', async (t) => {
  const cluster = new TcpCluster(t, options, ['a']);
  cluster.library = previous;
  await cluster.bootstrap(note, program(1, 0));
  cluster.library = current;
  assert.equal(await (await cluster.start('a', program(2, 10))).query(null, longTimeout), 1);
});

test('a log of 0.5.0 keeps its initial state once this version has replayed it', async (t) => {
  const cluster = new TcpCluster(t, options, ['a']);
  cluster.library = earlier;
  await cluster.bootstrap(note, program(1, 0));
  cluster.library = current;
  const node = await cluster.start('a', program(1, 0));
  await until('a has taken a snapshot', () => node.status().snapshotIndex > 0);
  assert.equal(await (await cluster.start('a', program(2, 10))).query(null, longTimeout), 1);
});

test('a cluster whose initial state was replaced under 0.6.0 still starts, and keeps its present state', async (t) => {
  const cluster = new TcpCluster(t, options, ['a']);
  cluster.library = previous;
  await cluster.bootstrap(note, program(1, 0));
  const upgraded = await cluster.start('a', program(2, 10));
  const outcome = await upgraded.submit({ kind: 'command', command: note }, longTimeout);
  assert.ok(outcome.kind === 'done');
  await until(
    'a has logged its state hash',
    () => upgraded.status().commitIndex >= outcome.index + 2,
  );
  cluster.library = current;
  const node = await cluster.start('a', program(2, 10));
  assert.equal(await node.query(null, longTimeout), 12);
  await until('a has taken a snapshot', () => node.status().snapshotIndex > 0);
  assert.equal(await (await cluster.start('a', program(3, 20))).query(null, longTimeout), 12);
});

/** Sends a command, and waits until the log has a comparison of the state after it. */
async function commandAndComparison(node: SumNode, command: number): Promise<void> {
  const outcome = await node.submit({ kind: 'command', command }, longTimeout);
  assert.ok(outcome.kind === 'done');
  await until('the state hash is logged', () => node.status().commitIndex >= outcome.index + 2);
}

/** A program without `machineVersion`. */
const withFee = (fee: number) => ({
  machine: () => {
    const sum = new Sum();
    return Object.assign(sum, { apply: (amount: number) => (sum.total += amount - fee) });
  },
});

test('a log of 0.7.0 opens with the program that last wrote it, but not with one that changes its results', async (t) => {
  const cluster = new TcpCluster(t, () => withFee(1), ['a']);
  cluster.library = await earlierLibrary(releases['0.7.0']);
  await cluster.bootstrap(100);
  await commandAndComparison(cluster.nodeOf('a'), 100);
  await commandAndComparison(await cluster.start('a', withFee(5)), 100);
  cluster.library = current;
  const changed = await cluster.start('a', withFee(7));
  await assert.rejects(changed.query('sum', longTimeout), /state is wrong/);
  assert.equal(await (await cluster.start('a', withFee(5))).query('sum', longTimeout), 285);
});

test('a node of 0.8.0 catches up from a snapshot with shared objects', async (t) => {
  const shared = { text: 'a' };
  const machine = () => {
    const notes = new Notes();
    return Object.assign(notes, { apply: () => notes.notes.push(shared) });
  };
  const settings = { snapshotEntries: 5, trailingEntries: 0 };
  const cluster = new TcpCluster(t, () => ({ machine, settings }));
  await cluster.bootstrap(note);
  await cluster.nodeOf('c').stop();
  for (let count = 0; count < 20; count++) await cluster.nodeOf('a').command(note, longTimeout);
  cluster.library = latest;
  assert.equal(await (await cluster.start('c')).query(null, longTimeout), 23);
});

for (const wrong of ['0.8.0', 'this version']) {
  test(`during an upgrade, a node of ${wrong} stops if its results differ from those of the other version`, async (t) => {
    const [majority, minority] = wrong === '0.8.0' ? [current, latest] : [latest, current];
    const cluster = new TcpCluster(t, () => withFee(0));
    cluster.library = majority;
    await cluster.bootstrap(0);
    cluster.library = minority;
    const doubling = () => {
      const sum = new Sum();
      return Object.assign(sum, { apply: (amount: number) => (sum.total += 2 * amount) });
    };
    const node = await cluster.start('c', { machine: doubling });
    await node.ready;
    await cluster.nodeOf('a').command(1, longTimeout);
    assert.match(`${await node.stopped}`, /command results of c differ/);
    assert.equal(await cluster.nodeOf('b').query('sum', longTimeout), 1);
  });
}

test('a node without machineVersion that keeps the local time in its state opens its log of 0.8.0', async (t) => {
  const stamped = (now: number) => ({
    machine: () => {
      const sum = new Sum();
      return Object.assign(sum, { snapshot: () => sum.total && sum.total + now });
    },
  });
  const cluster = new TcpCluster(t, () => stamped(0.25), ['a']);
  cluster.library = latest;
  await cluster.bootstrap(1);
  await new Promise<void>((resolve) => eventLoopClock.after(7000, resolve));
  cluster.library = current;
  assert.equal(await (await cluster.start('a', stamped(0.5))).query('sum', longTimeout), 1);
});
