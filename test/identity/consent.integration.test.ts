/** The conditions under which a corrupt node's repair request is approved. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Consent, Petition, type Remains, readRemains } from '../../src/identity/index.ts';
import { mountDisk } from '../../src/lab/ground/disk/mounted-disk.ts';
import type { Machine } from '../../src/lab/simulate/identity/site.ts';
import { byRole, identityOf, leaderOf, Story, standingOf, wipe } from './world.ts';

/** Starts a repair request on a running node. The approval is appended to the returned array. */
function petitionOf({ process }: Machine): Consent[] {
  const consents: Consent[] = [];
  process?.guard.noteFiles('a table is damaged', false);
  process?.guard.petition((consent) => consents.push(consent));
  return consents;
}

const remainsOf = ({ disk }: Machine): Promise<Remains> => readRemains(mountDisk(disk));

/** Starts a repair request for a node that cannot run. The approval is undefined while the request is pending. */
async function petitionFor(story: Story, machine: Machine, remains: Remains) {
  let obstacle = '';
  const petition = new Petition({
    node: machine.node,
    name: '',
    remains,
    damage: 'the log is damaged',
    isPetitioning: true,
    network: story.hosts.networkAt(machine.address, machine.addresses),
    clock: story.clock,
    run: 'run-of-the-petition',
    onWaiting: (reason) => {
      obstacle = reason;
    },
  });
  let result = undefined as Consent | null | undefined;
  void petition.run().then((consent) => {
    result = consent;
  });
  await story.clock.advance(40_000);
  return { consent: result, obstacle };
}

test("a corrupt follower's repair is not approved while another member is down, and it keeps voting", async () => {
  const story = new Story();
  const [leader, damaged, other] = byRole(await story.cluster());
  story.stop(other);
  const consents = petitionOf(damaged);
  await story.clock.advance(3000);
  assert.equal(consents.length, 0);
  assert.match(damaged.process?.guard.obstacle ?? '', new RegExp(`${other.node} does not answer`));
  assert.equal(leader.process?.guard.damageOf(damaged.node), 'a table is damaged');
  assert.ok(await story.write(leader, 'second'));
  await story.start(other);
  assert.deepEqual(
    consents.map(({ cluster }) => cluster.id),
    [identityOf(leader)],
  );
});

test("a repair is not approved until a peer's failed file check is retried successfully", async () => {
  for (const role of ['leader', 'follower'] as const) {
    const story = new Story();
    const [leader, damaged, follower] = byRole(await story.cluster());
    const { process } = { leader, follower }[role];
    assert.ok(process);
    process.checkFiles = () => Promise.reject(new Error('EIO: i/o error, read'));
    const consents = petitionOf(damaged);
    await story.clock.advance(3000);
    assert.equal(consents.length, 0, role);
    process.checkFiles = async () => {};
    await story.clock.advance(3000);
    assert.equal(consents.length, 1, role);
  }
});

test("a removed member's repair request is not approved, so it cannot rejoin by self-healing", async () => {
  const story = new Story();
  const [leader, removed, other] = byRole(await story.cluster());
  story.stop(removed);
  await story.changeVoters([leader, other], [leader, other]);
  const { consent, obstacle } = await petitionFor(story, removed, await remainsOf(removed));
  assert.equal(consent, null);
  assert.match(obstacle, /do not list it as a member/);
});

test('repairs of two corrupt members are approved in a five-node cluster, but not in a three-node one', async () => {
  for (const count of [3, 5]) {
    const story = new Story();
    const machines = count === 3 ? story.site() : story.five();
    await story.start(...machines);
    const followers = machines.filter((machine) => machine !== leaderOf(machines));
    const consents = followers.slice(0, 2).map(petitionOf);
    await story.clock.advance(3000);
    assert.deepEqual(
      consents.map(({ length }) => length),
      count === 3 ? [0, 0] : [1, 1],
    );
  }
});

test('a corrupt leader finds an intact voter to transfer leadership to', async () => {
  const story = new Story();
  const [leader, damaged, intact] = byRole(await story.cluster());
  damaged.process?.guard.noteFiles('a table is damaged', false);
  await story.clock.advance(100);
  assert.equal(leader.process?.guard.successors[0], intact.node);
});

test('repair of a node that cannot start is approved if its cluster record or directory ID survives', async () => {
  const story = new Story();
  const [leader, damaged] = byRole(await story.cluster());
  story.stop(damaged);
  const { identity, cluster } = await remainsOf(damaged);
  for (const remains of [
    { identity, cluster: null },
    { identity: null, cluster },
  ]) {
    const { consent } = await petitionFor(story, damaged, remains);
    assert.equal(consent?.cluster.id, identityOf(leader));
  }
});

test('a new cluster at the same addresses cannot approve a repair, because it lacks the writes', async () => {
  const story = new Story();
  const [damaged, ...others] = await story.cluster();
  story.stop(damaged);
  for (const machine of others) wipe(machine);
  await story.start(...others);
  assert.ok(await story.write(leaderOf(others), 'elsewhere'));
  const remains = await remainsOf(damaged);
  assert.equal((await petitionFor(story, damaged, remains)).consent, null);
  const { consent, obstacle } = await petitionFor(story, damaged, { ...remains, cluster: null });
  assert.equal(consent, null);
  assert.match(obstacle, /do not prove that it belongs to the same cluster/);
});

test('rolled-back members cannot approve the repair of a node that has the last copy of a write', async () => {
  const story = new Story();
  const [damaged, ...others] = byRole(await story.cluster());
  const copies = others.map((machine) => machine.copyDisk());
  assert.ok(await story.write(damaged, 'second'));
  await story.clock.advance(1000);
  story.stop(damaged, ...others);
  for (const [at, machine] of others.entries()) machine.disk = copies[at] ?? machine.disk;
  await story.start(...others);
  const { consent } = await petitionFor(story, damaged, await remainsOf(damaged));
  assert.equal(consent, null, others.map(standingOf).join());
});

test('a repair request times out if only an empty member responds, so the node can retry startup', async () => {
  const story = new Story();
  const [damaged, wiped, down] = await story.cluster();
  story.stop(damaged, down);
  wipe(wiped);
  wiped.mayRejoin = true;
  await story.start(wiped);
  const { consent, obstacle } = await petitionFor(story, damaged, await remainsOf(damaged));
  assert.equal(consent, null);
  assert.match(obstacle, new RegExp(`${wiped.node} has no data`));
});
