/** How clusters and their members get their identities. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Machine } from '../../rigs/identity-simulator/site.ts';
import { admissionStatusOf, byRole, clusterIdOf, Scenario, votersAt, wipe } from './scenario.ts';

const connection = { isOutgoing: true, tell() {}, refuse() {}, onOpen() {} };

const handshakeOf = ({ process }: Machine): string =>
  process?.guard.watch('n1', connection).greeting() ?? '';

test('clusters with the same member names get distinct, stable cluster IDs', async () => {
  const scenario = new Scenario();
  const [a, b] = [await scenario.cluster('a'), await scenario.cluster('b')];
  const ids = (): number => new Set([...a, ...b].map(clusterIdOf)).size;
  const before = clusterIdOf(a[0]);
  assert.equal(ids(), 2);
  scenario.stop(...a);
  await scenario.start(...a);
  assert.equal(ids(), 2);
  assert.equal(clusterIdOf(a[0]), before);
});

test('a majority of the initial members bootstraps a cluster, but a single node does not', async () => {
  const scenario = new Scenario();
  const [, n2, n3] = scenario.createThreeHosts();
  await scenario.start(n3);
  assert.equal(admissionStatusOf(n3), 'founding');
  await scenario.start(n2);
  assert.ok(await scenario.write(n3, 'x'));
});

test('a member that starts after bootstrap is admitted only once a majority has recorded its directory ID', async () => {
  const scenario = new Scenario();
  const [n1, n2, n3] = scenario.createThreeHosts();
  await scenario.start(n1, n2);
  scenario.stop(n2);
  await scenario.start(n3);
  // If n3 were admitted now, n2 could not later distinguish it from a wiped member.
  assert.equal(admissionStatusOf(n3), 'waiting');
  assert.equal(await scenario.write(n1, 'x'), false);
  await scenario.start(n2);
  scenario.stop(n1);
  assert.ok(await scenario.write(n3, 'y'));
});

test('a node with an empty disk cannot join while only two of five members run, even if one is the leader', async () => {
  const scenario = new Scenario();
  const [n1, n2, n3, n4] = scenario.createFiveHosts();
  await scenario.start(n1, n2, n3);
  // The leader does not step down immediately after it loses its quorum.
  scenario.stop(byRole([n1, n2, n3])[1]);
  await scenario.start(n4);
  assert.equal(admissionStatusOf(n4), 'waiting');
});

test('initial members that crash at any point during bootstrap still form exactly one cluster', async () => {
  for (let atMs = 0; atMs < 24; atMs++) {
    const scenario = new Scenario();
    const machines = scenario.createThreeHosts();
    for (const machine of machines) machine.start();
    await scenario.clock.advance(atMs);
    scenario.stop(machines[atMs % 2] ?? assert.fail());
    await scenario.clock.advance(1000);
    await scenario.start(...machines);
    assert.deepEqual(
      machines.map(admissionStatusOf),
      ['admitted', 'admitted', 'admitted'],
      `${atMs} ms`,
    );
    assert.equal(new Set(machines.map(clusterIdOf)).size, 1);
  }
});

test('a peer address that points to another cluster disrupts neither cluster', async () => {
  const scenario = new Scenario();
  const [a, b] = [await scenario.cluster('a'), await scenario.cluster('b')];
  scenario.stop(a[2]);
  scenario.hosts.redirect(a[2].address, b[2].address);
  await scenario.clock.advance(6000);
  assert.ok(await scenario.write(a[0], 'a'));
  assert.ok(await scenario.write(b[2], 'b'));
  assert.equal(await scenario.read(a[1]), 'first-a a');
  assert.equal(await scenario.read(b[2]), 'first-b b');
});

test('a member of another cluster is rejected with a message that names both cluster IDs', async () => {
  const scenario = new Scenario();
  const [[localNode], [, foreignNode]] = [await scenario.cluster('a'), await scenario.cluster('b')];
  assert.throws(
    () => localNode.process?.guard.watch('n2', connection).hear(handshakeOf(foreignNode)),
    new RegExp(
      `n2 belongs to the cluster ${clusterIdOf(foreignNode)}, and n1 to ${clusterIdOf(localNode)}`,
    ),
  );
});

test('a node without data reports a conflict if peers from two different clusters connect under the same name', async () => {
  const scenario = new Scenario();
  const [a, b] = [await scenario.cluster('a'), await scenario.cluster('b')];
  const handshakes = [a[1], b[1]].map(handshakeOf);
  scenario.stop(...a);
  wipe(a[0]);
  await scenario.start(a[0]);
  assert.throws(() => {
    for (const handshake of handshakes) a[0].process?.guard.watch('n2', connection).hear(handshake);
  }, /goes by the name n2: correct the address that connects the clusters \w+ and \w+/);
});

test('a node without data does not join a cluster that dials it, unless the node also dials that cluster', async () => {
  const scenario = new Scenario();
  const [b1, b2, b3] = scenario.createThreeHosts('b');
  await scenario.start(b1, b2);
  const [, , a3] = scenario.createThreeHosts('a');
  a3.mayRejoin = true;
  scenario.hosts.redirect(b3.address, a3.address);
  await scenario.start(a3);
  assert.equal(clusterIdOf(a3), undefined);
});

test('a node that joins a cluster rejects the members of another cluster that connected while it had no data', async () => {
  const scenario = new Scenario();
  const [a1, a2, a3, a4, a5] = scenario.createFiveHosts('a');
  const b = scenario.createFiveHosts('b');
  await scenario.start(a1, a2, a3, ...b);
  scenario.hosts.partition([a4.address]);
  await scenario.start(a4);
  const refusals: string[] = [];
  const refuse = ({ message }: Error): void => void refusals.push(message);
  a4.process?.guard
    .watch('n5', { ...connection, isOutgoing: false, refuse })
    .hear(handshakeOf(b[4]));
  scenario.hosts.partition([]);
  await scenario.clock.advance(10_000);
  assert.equal(admissionStatusOf(a4), 'admitted');
  await scenario.start(a5);
  assert.equal(admissionStatusOf(a5), 'admitted');
  assert.match(refusals.join(), new RegExp(`^n5 belongs to the cluster ${clusterIdOf(b[4])}`));
});

test('the only initial member of a grown cluster does not bootstrap a second cluster after it is wiped', async () => {
  const scenario = new Scenario();
  const machines = scenario.createThreeHosts();
  const [n1, n2, n3] = machines;
  for (const machine of machines) machine.initialMembers = ['n1'];
  await scenario.start(...machines);
  await scenario.changeVoters(machines, machines);
  assert.ok(await scenario.write(n2, 'x'));
  wipe(n1);
  // As in a kubeadm cluster, the first member is configured with only its own address.
  n1.addresses = new Map([['n1', n1.address]]);
  await scenario.clock.advance(3000);
  await scenario.start(n1);
  assert.match(admissionStatusOf(n1), /has been a member of the cluster .* directory is empty/);
  assert.equal(await scenario.write(n1, 'y'), false);
  assert.equal(await scenario.read(n3), 'x');
  assert.equal(votersAt(n3), 'n1 n2 n3');
});
