/** When a damaged node gets the consent to give up its files, and when it does not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Consent, Petition, type Remains, readRemains } from '../../src/identity/index.ts';
import { mountDisk } from '../../src/lab/ground/disk/mounted-disk.ts';
import type { Machine } from '../../src/lab/simulate/identity/site.ts';
import { byRole, identityOf, leaderOf, Story, standingOf, wipe } from './world.ts';

/** Lets a running node petition. The consent is added to the returned array. */
function petitionOf({ process }: Machine): Consent[] {
  const consents: Consent[] = [];
  process?.guard.noteFiles('a table is damaged', false);
  process?.guard.petition((consent) => consents.push(consent));
  return consents;
}

const remainsOf = ({ disk }: Machine): Promise<Remains> => readRemains(mountDisk(disk));

/** Petitions for a node that does not run. The consent is undefined if the petition is still waiting. */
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

test('a damaged follower gets no consent while another member is down, and votes meanwhile', async () => {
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

test('a member whose check of its files fails does not consent, until a check succeeds', async () => {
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

test('a member that was removed gets no consent, so it cannot come back by healing', async () => {
  const story = new Story();
  const [leader, removed, other] = byRole(await story.cluster());
  story.stop(removed);
  await story.changeVoters([leader, other], [leader, other]);
  const { consent, obstacle } = await petitionFor(story, removed, await remainsOf(removed));
  assert.equal(consent, null);
  assert.match(obstacle, /do not count it as a member/);
});

test('two damaged members do not consent to each other among three, and both heal among five', async () => {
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

test('a damaged leader knows an intact voter to hand over to', async () => {
  const story = new Story();
  const [leader, damaged, intact] = byRole(await story.cluster());
  damaged.process?.guard.noteFiles('a table is damaged', false);
  await story.clock.advance(100);
  assert.equal(leader.process?.guard.successors[0], intact.node);
});

test('a node that cannot run gets the consent with either its record or the id of its directory', async () => {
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

test('a new cluster at the same addresses cannot consent, because it lacks the writes', async () => {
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
  assert.match(obstacle, /do not show that it belongs to the cluster/);
});

test('members on old copies cannot consent: the damaged files are the last copy of a write', async () => {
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

test('a petition ends if only a member without data answers, so that the node can try to start again', async () => {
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
