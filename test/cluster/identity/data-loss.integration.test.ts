/** Members that are wiped, rolled back or cloned. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bindingOf } from '../../../src/cluster/identity/index.ts';
import type { Machine } from '../../rigs/identity-simulator/site.ts';
import { admissionStatusOf, byRole, clusterIdOf, Scenario, votersAt, wipe } from './scenario.ts';

test('a wiped member that starts first cannot cause the loss of an acknowledged write', async () => {
  const scenario = new Scenario();
  const [leader, behind, wiped] = byRole(await scenario.cluster());
  scenario.stop(behind);
  assert.ok(await scenario.write(leader, 'precious'));
  scenario.stop(leader);
  wipe(wiped);
  await scenario.start(wiped);
  await scenario.start(behind);
  assert.match(admissionStatusOf(wiped), /has been a member of the cluster .* directory is empty/);
  assert.equal(await scenario.write(behind, 'later'), false);
  await scenario.start(leader);
  assert.equal(await scenario.read(behind), 'first-a precious');
});

test('two wiped members do not bootstrap a new cluster while connected to the third member', async () => {
  const scenario = new Scenario();
  const [, n2, n3] = await scenario.cluster();
  wipe(n2);
  wipe(n3);
  await scenario.start(n2, n3);
  assert.equal(await scenario.write(n2, 'new'), false);
});

test('two wiped members that have bootstrapped a new cluster reject the third member', async () => {
  const scenario = new Scenario();
  const [n1, n2, n3] = await scenario.cluster();
  scenario.stop(n1);
  wipe(n2);
  wipe(n3);
  await scenario.start(n2, n3);
  assert.ok(await scenario.write(n2, 'new'));
  await scenario.start(n1);
  assert.notEqual(clusterIdOf(n1), clusterIdOf(n2));
  assert.equal(admissionStatusOf(n1), 'admitted', 'n1 is still admitted to its original cluster');
  assert.equal(await scenario.read(n1), null);
  assert.equal(await scenario.read(n3), 'new');
});

test('the leader rejects a member whose data was rolled back by one entry, and readmits it once its data is restored', async () => {
  const scenario = new Scenario();
  const [leader, , member] = byRole(await scenario.cluster());
  const copy = member.copyDisk();
  assert.ok(await scenario.write(member, 'x'));
  await scenario.clock.advance(20);
  scenario.stop(member);
  const original = member.disk;
  member.disk = copy;
  await scenario.start(member);
  assert.match(admissionStatusOf(member), /runs on an older copy of its directory/);
  scenario.stop(member);
  member.disk = original;
  await scenario.start(member);
  assert.ok(await scenario.write(leader, 'y'));
  assert.equal(await scenario.read(member), 'first-a x y');
});

test('a restarted follower still detects a peer whose data directory was rolled back', async () => {
  const scenario = new Scenario();
  const [leader, behind, member] = byRole(await scenario.cluster());
  const copy = member.copyDisk();
  assert.ok(await scenario.write(leader, 'seen'));
  await scenario.clock.advance(1000);
  scenario.stop(behind);
  assert.ok(await scenario.write(leader, 'precious'));
  scenario.stop(leader, member);
  member.disk = copy;
  await scenario.start(member, behind);
  assert.equal(await scenario.write(behind, 'later'), false);
  // The member remembers that its directory is out of date, even when no peer is running.
  scenario.stop(member, behind);
  await scenario.start(member);
  assert.match(admissionStatusOf(member), /older copy/);
  await scenario.start(leader, behind);
  assert.equal(await scenario.read(behind), 'first-a seen precious');
});

test('members that accepted writes after their disks were rolled back stay isolated from the up-to-date member', async () => {
  for (const lostWrites of [1, 5]) {
    const scenario = new Scenario();
    const machines = await scenario.cluster();
    scenario.stop(...machines);
    const [upToDate, n2, n3] = machines;
    const copies = [n2.copyDisk(), n3.copyDisk()] as const;
    await scenario.start(...machines);
    for (let at = 0; at < lostWrites; at++) assert.ok(await scenario.write(upToDate, 'kept'));
    await scenario.clock.advance(1000);
    scenario.stop(...machines);
    [n2.disk, n3.disk] = copies;
    await scenario.start(n2, n3);
    for (let at = 0; at < 3; at++) assert.ok(await scenario.write(n2, 'new'));
    await scenario.start(upToDate);
    assert.equal(await scenario.read(upToDate), null);
    assert.equal(await scenario.read(n3), 'first-a new new new');
  }
});

test("a process started on a copy of a member's directory does not disrupt that member, while it runs or afterwards", async () => {
  const scenario = new Scenario();
  const [leader, other, member] = byRole(await scenario.cluster());
  const clone = scenario.cloneOf(member);
  clone.mayRejoin = true;
  scenario.stop(other);
  await scenario.start(clone);
  assert.ok(await scenario.write(member, 'x'));
  await scenario.clock.advance(20_000);
  assert.equal(await scenario.read(clone), null);
  assert.equal(bindingOf(leader.process?.guard.cluster ?? null, member.node)?.generation, 0);
  scenario.stop(clone);
  assert.ok(await scenario.write(member, 'y'));
});

test('a restarted member takes its place back from a process that joined with a copy of its data directory', async () => {
  const scenario = new Scenario();
  const [, other, member] = byRole(await scenario.cluster());
  scenario.stop(member);
  await scenario.start(scenario.cloneOf(member));
  await scenario.start(member);
  scenario.stop(other);
  assert.ok(await scenario.write(member, 'x'));
});

for (const loss of ['wiped', 'rolled back']) {
  test(`a member that was ${loss} replaces its previous incarnation once a majority is available`, async () => {
    const scenario = new Scenario();
    const [leader, other, member] = byRole(await scenario.cluster());
    const disk = loss === 'wiped' ? member.newDisk() : member.copyDisk();
    assert.ok(await scenario.write(member, 'x'));
    await scenario.clock.advance(1000);
    scenario.stop(member, other);
    Object.assign(member, { disk, mayRejoin: true });
    await scenario.start(member);
    await scenario.clock.advance(20_000);
    assert.match(admissionStatusOf(member), /empty|older copy/);
    await scenario.start(other);
    await scenario.clock.advance(6000);
    assert.equal(votersAt(member), 'n1 n2 n3');
    scenario.stop(leader);
    assert.equal(await scenario.read(member), 'first-a x');
  });
}

/**
 * Starts a node on its current disk while only `first` is reachable, and then on `disk` while only `second` is. Each of
 * the two records a different directory under the node's name, so neither directory can reach a majority.
 */
async function splitClaims(
  scenario: Scenario,
  [first, second, node]: readonly [Machine, Machine, Machine],
  disk: Machine['disk'],
): Promise<void> {
  scenario.hosts.partition([second.address]);
  await scenario.start(node);
  scenario.stop(node);
  node.disk = disk;
  scenario.hosts.partition([first.address]);
  await scenario.start(node);
  scenario.hosts.partition([]);
  await scenario.clock.advance(20_000);
}

test('a node that is wiped during its admission reports the loss and rejoins, if the voters have recorded different directories for it', async () => {
  const scenario = new Scenario();
  const machines = scenario.createThreeHosts();
  const [n1, n2, n3] = machines;
  await scenario.start(n1, n2);
  assert.ok(await scenario.write(n1, 'x'));
  await splitClaims(scenario, machines, n3.newDisk());
  assert.match(admissionStatusOf(n3), /has been a member of the cluster .* directory is empty/);
  scenario.stop(n3);
  n3.mayRejoin = true;
  await scenario.start(n3);
  await scenario.clock.advance(10_000);
  scenario.stop(n1);
  assert.equal(await scenario.read(n3), 'x');
});

test('a node that returns to its previous directory during its admission rejoins, if the voters have recorded different directories for it', async () => {
  const scenario = new Scenario();
  const machines = await scenario.cluster();
  const [leader, other, member] = byRole(machines);
  const previous = member.disk;
  wipe(member);
  await scenario.changeVoters(machines, [leader, other]);
  await scenario.changeVoters(machines, [leader, other], [member]);
  await scenario.clock.advance(1000);
  member.mayRejoin = true;
  await splitClaims(scenario, [leader, other, member], previous);
  assert.equal(admissionStatusOf(member), 'admitted');
  assert.equal(votersAt(member).includes(member.node), false, 'it was added as a learner');
  await scenario.changeVoters(machines, machines);
  scenario.stop(leader);
  assert.equal(await scenario.read(member), 'first-a');
});

test("a member's previous incarnation is rejected if it returns after being replaced", async () => {
  const scenario = new Scenario();
  const [, , member] = byRole(await scenario.cluster());
  const former = member.disk;
  wipe(member);
  member.mayRejoin = true;
  await scenario.start(member);
  await scenario.clock.advance(6000);
  scenario.stop(member);
  Object.assign(member, { disk: former, mayRejoin: false });
  await scenario.start(member);
  assert.match(admissionStatusOf(member), /another directory has taken the place/);
});

test('a wiped node that was once the only voter does not elect itself while it rejoins the cluster', async () => {
  const scenario = new Scenario();
  const machines = scenario.createThreeHosts();
  const [n1, n2] = machines;
  for (const machine of machines) machine.initialMembers = ['n1'];
  await scenario.start(...machines);
  await scenario.changeVoters(machines, machines);
  assert.ok(await scenario.write(n2, 'x'));
  wipe(n1);
  n1.mayRejoin = true;
  n1.start();
  await scenario.clock.advance(100);
  const endMs = scenario.clock.now() + 20_000;
  while (admissionStatusOf(n1) !== 'admitted' && scenario.clock.now() < endMs)
    await scenario.clock.advance(0.2);
  assert.equal(admissionStatusOf(n1), 'admitted');
  scenario.hosts.partition([n1.address]);
  await scenario.clock.advance(3000);
  assert.equal(await scenario.write(n1, 'alone'), false);
  scenario.hosts.partition([]);
  await scenario.clock.advance(15_000);
  assert.equal(await scenario.read(n1), 'x');
});

test('a member that is removed can be added again at once, with an empty directory', async () => {
  const scenario = new Scenario();
  const machines = await scenario.cluster();
  const [leader, other, member] = byRole(machines);
  wipe(member);
  await scenario.changeVoters(machines, [leader, other]);
  member.start();
  await scenario.changeVoters(machines, machines);
  scenario.stop(other);
  assert.equal(await scenario.read(member), 'first-a');
});
