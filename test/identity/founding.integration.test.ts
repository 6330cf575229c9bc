/** How clusters and their members get their identities. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../../src/lab/simulate/identity/site.ts';
import { byRole, identityOf, Story, standingOf, votersAt, wipe } from './world.ts';

const connection = { isOutgoing: true, tell() {}, refuse() {}, onOpen() {} };

const greetingOf = ({ process }: Machine): string =>
  process?.guard.watch('n1', connection).greeting() ?? '';

test('clusters with the same member names get distinct, stable cluster IDs', async () => {
  const story = new Story();
  const [a, b] = [await story.cluster('a'), await story.cluster('b')];
  const ids = (): number => new Set([...a, ...b].map(identityOf)).size;
  const before = identityOf(a[0]);
  assert.equal(ids(), 2);
  story.stop(...a);
  await story.start(...a);
  assert.equal(ids(), 2);
  assert.equal(identityOf(a[0]), before);
});

test('a majority of the initial members bootstraps a cluster, but a single node does not', async () => {
  const story = new Story();
  const [, n2, n3] = story.site();
  await story.start(n3);
  assert.equal(standingOf(n3), 'founding');
  await story.start(n2);
  assert.ok(await story.write(n3, 'x'));
});

test('a late member is admitted only after a majority of the others has recorded its directory ID', async () => {
  const story = new Story();
  const [n1, n2, n3] = story.site();
  await story.start(n1, n2);
  story.stop(n2);
  await story.start(n3);
  // If it were admitted now, n2 could not distinguish it from a wiped member later.
  assert.equal(standingOf(n3), 'waiting');
  assert.equal(await story.write(n1, 'x'), false);
  await story.start(n2);
  story.stop(n1);
  assert.ok(await story.write(n3, 'y'));
});

test('two of five members cannot admit a new data directory, even if one of them is the leader', async () => {
  const story = new Story();
  const [n1, n2, n3, n4] = story.five();
  await story.start(n1, n2, n3);
  // The leader does not step down immediately after it loses its quorum.
  story.stop(byRole([n1, n2, n3])[1]);
  await story.start(n4);
  assert.equal(standingOf(n4), 'waiting');
});

test('initial members that crash at any point during bootstrap still form exactly one cluster', async () => {
  for (let atMs = 0; atMs < 24; atMs++) {
    const story = new Story();
    const machines = story.site();
    for (const machine of machines) machine.start();
    await story.clock.advance(atMs);
    story.stop(machines[atMs % 2] ?? assert.fail());
    await story.clock.advance(1000);
    await story.start(...machines);
    assert.deepEqual(machines.map(standingOf), ['admitted', 'admitted', 'admitted'], `${atMs} ms`);
    assert.equal(new Set(machines.map(identityOf)).size, 1);
  }
});

test('a peer address that points to another cluster disrupts neither cluster', async () => {
  const story = new Story();
  const [a, b] = [await story.cluster('a'), await story.cluster('b')];
  story.stop(a[2]);
  story.hosts.redirect(a[2].address, b[2].address);
  await story.clock.advance(6000);
  assert.ok(await story.write(a[0], 'a'));
  assert.ok(await story.write(b[2], 'b'));
  assert.equal(await story.read(a[1]), 'first-a a');
  assert.equal(await story.read(b[2]), 'first-b b');
});

test('a member of another cluster is rejected with a message that names both cluster IDs', async () => {
  const story = new Story();
  const [[own], [, stranger]] = [await story.cluster('a'), await story.cluster('b')];
  assert.throws(
    () => own.process?.guard.watch('n2', connection).hear(greetingOf(stranger)),
    new RegExp(`n2 belongs to the cluster ${identityOf(stranger)}, and n1 to ${identityOf(own)}`),
  );
});

test('an empty node reports peers of two different clusters that use the same member name', async () => {
  const story = new Story();
  const [a, b] = [await story.cluster('a'), await story.cluster('b')];
  const greetings = [a[1], b[1]].map(greetingOf);
  story.stop(...a);
  wipe(a[0]);
  await story.start(a[0]);
  assert.throws(() => {
    for (const greeting of greetings) a[0].process?.guard.watch('n2', connection).hear(greeting);
  }, /goes by the name n2: correct the address that connects the clusters \w+ and \w+/);
});

test('an empty node does not join a cluster from which it has only inbound connections', async () => {
  const story = new Story();
  const [b1, b2, b3] = story.site('b');
  await story.start(b1, b2);
  const [, , a3] = story.site('a');
  a3.mayRejoin = true;
  story.hosts.redirect(b3.address, a3.address);
  await story.start(a3);
  assert.equal(identityOf(a3), undefined);
});

test('a wiped sole initial member does not bootstrap a second cluster while its peers dial it', async () => {
  const story = new Story();
  const machines = story.site();
  const [n1, n2, n3] = machines;
  for (const machine of machines) machine.first = ['n1'];
  await story.start(...machines);
  await story.changeVoters(machines, machines);
  assert.ok(await story.write(n2, 'x'));
  wipe(n1);
  // As with kubeadm, it knows no address but its own.
  n1.addresses = new Map([['n1', n1.address]]);
  await story.clock.advance(3000);
  await story.start(n1);
  assert.match(standingOf(n1), /has been a member of the cluster .* directory is empty/);
  assert.equal(await story.write(n1, 'y'), false);
  assert.equal(await story.read(n3), 'x');
  assert.equal(votersAt(n3), 'n1 n2 n3');
});
