/** Members that are wiped, rolled back or cloned. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bindingOf } from '../../src/identity/index.ts';
import { byRole, identityOf, Story, standingOf, votersAt, wipe } from './world.ts';

test('a wiped member that starts first cannot cause the loss of an acknowledged write', async () => {
  const story = new Story();
  const [leader, behind, wiped] = byRole(await story.cluster());
  story.stop(behind);
  assert.ok(await story.write(leader, 'precious'));
  story.stop(leader);
  wipe(wiped);
  await story.start(wiped);
  await story.start(behind);
  assert.match(standingOf(wiped), /has been a member of the cluster .* directory is empty/);
  assert.equal(await story.write(behind, 'later'), false);
  await story.start(leader);
  assert.equal(await story.read(behind), 'first-a precious');
});

test('two wiped members do not bootstrap a new cluster while connected to the third member', async () => {
  const story = new Story();
  const [, n2, n3] = await story.cluster();
  wipe(n2);
  wipe(n3);
  await story.start(n2, n3);
  assert.equal(await story.write(n2, 'new'), false);
});

test('two wiped members that have bootstrapped a new cluster reject the third member', async () => {
  const story = new Story();
  const [n1, n2, n3] = await story.cluster();
  story.stop(n1);
  wipe(n2);
  wipe(n3);
  await story.start(n2, n3);
  assert.ok(await story.write(n2, 'new'));
  await story.start(n1);
  assert.notEqual(identityOf(n1), identityOf(n2));
  assert.equal(standingOf(n1), 'admitted', 'its data is unharmed');
  assert.equal(await story.read(n1), null);
  assert.equal(await story.read(n3), 'new');
});

test('a leader detects a directory rolled back by one entry, and accepts the current one again', async () => {
  const story = new Story();
  const [leader, , member] = byRole(await story.cluster());
  const copy = member.copyDisk();
  assert.ok(await story.write(member, 'x'));
  await story.clock.advance(20);
  story.stop(member);
  const original = member.disk;
  member.disk = copy;
  await story.start(member);
  assert.match(standingOf(member), /runs on an older copy of its directory/);
  story.stop(member);
  member.disk = original;
  await story.start(member);
  assert.ok(await story.write(leader, 'y'));
  assert.equal(await story.read(member), 'first-a x y');
});

test('a follower still detects a rolled-back peer after its own restart', async () => {
  const story = new Story();
  const [leader, behind, member] = byRole(await story.cluster());
  const copy = member.copyDisk();
  assert.ok(await story.write(leader, 'seen'));
  await story.clock.advance(1000);
  story.stop(behind);
  assert.ok(await story.write(leader, 'precious'));
  story.stop(leader, member);
  member.disk = copy;
  await story.start(member, behind);
  assert.equal(await story.write(behind, 'later'), false);
  // The member remembers that it is an old copy, even when no peer runs.
  story.stop(member, behind);
  await story.start(member);
  assert.match(standingOf(member), /older copy/);
  await story.start(leader, behind);
  assert.equal(await story.read(behind), 'first-a seen precious');
});

test('members that continued from rolled-back directories stay isolated from the up-to-date member', async () => {
  for (const lostWrites of [1, 5]) {
    const story = new Story();
    const machines = await story.cluster();
    story.stop(...machines);
    const [keeper, n2, n3] = machines;
    const copies = [n2.copyDisk(), n3.copyDisk()] as const;
    await story.start(...machines);
    for (let at = 0; at < lostWrites; at++) assert.ok(await story.write(keeper, 'kept'));
    await story.clock.advance(1000);
    story.stop(...machines);
    [n2.disk, n3.disk] = copies;
    await story.start(n2, n3);
    for (let at = 0; at < 3; at++) assert.ok(await story.write(n2, 'new'));
    await story.start(keeper);
    assert.equal(await story.read(keeper), null);
    assert.equal(await story.read(n3), 'first-a new new new');
  }
});

test('a process on a cloned directory does not disrupt the original member, then or later', async () => {
  const story = new Story();
  const [leader, other, member] = byRole(await story.cluster());
  const clone = story.cloneOf(member);
  clone.mayRejoin = true;
  story.stop(other);
  await story.start(clone);
  assert.ok(await story.write(member, 'x'));
  await story.clock.advance(20_000);
  assert.equal(await story.read(clone), null);
  assert.equal(bindingOf(leader.process?.guard.cluster ?? null, member.node)?.generation, 0);
  story.stop(clone);
  assert.ok(await story.write(member, 'y'));
});

test('a restarted member displaces a clone that connected while it was down', async () => {
  const story = new Story();
  const [, other, member] = byRole(await story.cluster());
  story.stop(member);
  await story.start(story.cloneOf(member));
  await story.start(member);
  story.stop(other);
  assert.ok(await story.write(member, 'x'));
});

for (const loss of ['wiped', 'rolled back']) {
  test(`a member that was ${loss} replaces its previous incarnation once a majority is available`, async () => {
    const story = new Story();
    const [leader, other, member] = byRole(await story.cluster());
    const disk = loss === 'wiped' ? member.newDisk() : member.copyDisk();
    assert.ok(await story.write(member, 'x'));
    await story.clock.advance(1000);
    story.stop(member, other);
    Object.assign(member, { disk, mayRejoin: true });
    await story.start(member);
    await story.clock.advance(20_000);
    assert.match(standingOf(member), /empty|older copy/);
    await story.start(other);
    await story.clock.advance(6000);
    assert.equal(votersAt(member), 'n1 n2 n3');
    story.stop(leader);
    assert.equal(await story.read(member), 'first-a x');
  });
}

test("a member's previous incarnation is rejected if it returns after being replaced", async () => {
  const story = new Story();
  const [, , member] = byRole(await story.cluster());
  const former = member.disk;
  wipe(member);
  member.mayRejoin = true;
  await story.start(member);
  await story.clock.advance(6000);
  story.stop(member);
  Object.assign(member, { disk: former, mayRejoin: false });
  await story.start(member);
  assert.match(standingOf(member), /another directory has taken the place/);
});

test('a rejoining initial member does not elect itself using the first configuration in its log', async () => {
  const story = new Story();
  const machines = story.site();
  const [n1, n2] = machines;
  for (const machine of machines) machine.first = ['n1'];
  await story.start(...machines);
  await story.changeVoters(machines, machines);
  assert.ok(await story.write(n2, 'x'));
  wipe(n1);
  n1.mayRejoin = true;
  n1.start();
  await story.clock.advance(100);
  const endMs = story.clock.now() + 20_000;
  while (standingOf(n1) !== 'admitted' && story.clock.now() < endMs) await story.clock.advance(0.2);
  assert.equal(standingOf(n1), 'admitted');
  story.hosts.partition([n1.address]);
  await story.clock.advance(3000);
  assert.equal(await story.write(n1, 'alone'), false);
  story.hosts.partition([]);
  await story.clock.advance(15_000);
  assert.equal(await story.read(n1), 'x');
});

test('a member that is removed can be added again at once, with an empty directory', async () => {
  const story = new Story();
  const machines = await story.cluster();
  const [leader, other, member] = byRole(machines);
  wipe(member);
  await story.changeVoters(machines, [leader, other]);
  member.start();
  await story.changeVoters(machines, machines);
  story.stop(other);
  assert.equal(await story.read(member), 'first-a');
});
