/** How clusters and their members get their identities. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../../src/lab/simulate/identity/site.ts';
import { byRole, identityOf, Story, standingOf, votersAt, wipe } from './world.ts';

const connection = { isOutgoing: true, tell() {}, refuse() {}, onOpen() {} };

const greetingOf = ({ process }: Machine): string =>
  process?.guard.watch('n1', connection).greeting() ?? '';

test('clusters with the same names have different identities, and keep them', async () => {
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

test('a majority founds a cluster, and a single node does not', async () => {
  const story = new Story();
  const [, n2, n3] = story.site();
  await story.start(n3);
  assert.equal(standingOf(n3), 'founding');
  await story.start(n2);
  assert.ok(await story.write(n3, 'x'));
});

test('a late member counts only when a majority of the others knows its directory', async () => {
  const story = new Story();
  const [n1, n2, n3] = story.site();
  await story.start(n1, n2);
  story.stop(n2);
  await story.start(n3);
  // If it counted now, n2 could not tell it from a wiped one later.
  assert.equal(standingOf(n3), 'waiting');
  assert.equal(await story.write(n1, 'x'), false);
  await story.start(n2);
  story.stop(n1);
  assert.ok(await story.write(n3, 'y'));
});

test('two members of five do not admit a directory, although one of them leads', async () => {
  const story = new Story();
  const [n1, n2, n3, n4] = story.five();
  await story.start(n1, n2, n3);
  // The leader goes on for a moment without its majority.
  story.stop(byRole([n1, n2, n3])[1]);
  await story.start(n4);
  assert.equal(standingOf(n4), 'waiting');
});

test('founders that crash at any moment still found one cluster', async () => {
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

test('an address that leads to another cluster harms neither', async () => {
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

test('a member of another cluster is refused by name', async () => {
  const story = new Story();
  const [[own], [, stranger]] = [await story.cluster('a'), await story.cluster('b')];
  assert.throws(
    () => own.process?.guard.watch('n2', connection).hear(greetingOf(stranger)),
    new RegExp(`n2 belongs to the cluster ${identityOf(stranger)}, and n1 to ${identityOf(own)}`),
  );
});

test('an empty node that meets two clusters under one name says so', async () => {
  const story = new Story();
  const [a, b] = [await story.cluster('a'), await story.cluster('b')];
  const greetings = [a[1], b[1]].map(greetingOf);
  story.stop(...a);
  wipe(a[0]);
  await story.start(a[0]);
  assert.throws(() => {
    for (const greeting of greetings) a[0].process?.guard.watch('n2', connection).hear(greeting);
  }, /goes by the name n2: correct the address that joins the clusters \w+ and \w+/);
});

test('an empty node does not join a cluster that only calls it', async () => {
  const story = new Story();
  const [b1, b2, b3] = story.site('b');
  await story.start(b1, b2);
  const [, , a3] = story.site('a');
  a3.mayRejoin = true;
  story.hosts.redirect(b3.address, a3.address);
  await story.start(a3);
  assert.equal(identityOf(a3), undefined);
});

test('a founder that was alone does not found a second cluster while the others call it', async () => {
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
