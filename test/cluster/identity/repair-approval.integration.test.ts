/** The conditions under which a corrupt node's repair request is approved. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type RepairApproval,
  RepairRequest,
  readSurvivingIdentity,
  type SurvivingIdentity,
} from '../../../src/cluster/identity/index.ts';
import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import type { Machine } from '../../rigs/identity-simulator/site.ts';
import { admissionStatusOf, byRole, clusterIdOf, leaderOf, Scenario, wipe } from './scenario.ts';

/** Starts a repair request on a running node. The approval is appended to the returned array. */
function requestRepair({ process }: Machine): RepairApproval[] {
  const approvals: RepairApproval[] = [];
  process?.guard.reportFileHealth('a table is damaged', false);
  process?.guard.requestRepair((approval) => approvals.push(approval));
  return approvals;
}

const survivingIdentityOf = ({ disk }: Machine): Promise<SurvivingIdentity> =>
  readSurvivingIdentity(mountDisk(disk));

/** Starts a repair request for a node that cannot run. The approval is undefined while the request is pending. */
async function requestRepairOffline(
  scenario: Scenario,
  machine: Machine,
  survivingIdentity: SurvivingIdentity,
) {
  let obstacle = '';
  const repairRequest = new RepairRequest({
    node: machine.node,
    name: '',
    survivingIdentity,
    corruption: 'the log is damaged',
    requestsRepair: true,
    network: scenario.hosts.networkAt(machine.address, machine.addresses),
    clock: scenario.clock,
    run: 'run-of-the-petition',
    onWaiting: (reason) => {
      obstacle = reason;
    },
  });
  let result = undefined as RepairApproval | null | undefined;
  void repairRequest.run().then((approval) => {
    result = approval;
  });
  await scenario.clock.advance(40_000);
  return { approval: result, obstacle };
}

test('a corrupt follower keeps voting, and gets no approval to replace its files, while another member is down', async () => {
  const scenario = new Scenario();
  const [leader, damaged, other] = byRole(await scenario.cluster());
  scenario.stop(other);
  const approvals = requestRepair(damaged);
  await scenario.clock.advance(3000);
  assert.equal(approvals.length, 0);
  assert.match(
    damaged.process?.guard.pendingApprovalReason ?? '',
    new RegExp(`${other.node} does not respond`),
  );
  assert.equal(leader.process?.guard.corruptionOf(damaged.node), 'a table is damaged');
  assert.ok(await scenario.write(leader, 'second'));
  await scenario.start(other);
  assert.deepEqual(
    approvals.map(({ cluster }) => cluster.id),
    [clusterIdOf(leader)],
  );
});

test("a corrupt node's repair is not approved until its peers have verified their own files", async () => {
  for (const role of ['leader', 'follower'] as const) {
    const scenario = new Scenario();
    const [leader, damaged, follower] = byRole(await scenario.cluster());
    const { process } = { leader, follower }[role];
    assert.ok(process);
    process.checkFiles = () => Promise.reject(new Error('EIO: i/o error, read'));
    const approvals = requestRepair(damaged);
    await scenario.clock.advance(3000);
    assert.equal(approvals.length, 0, role);
    process.checkFiles = async () => {};
    await scenario.clock.advance(3000);
    assert.equal(approvals.length, 1, role);
  }
});

test("a removed member's repair request is not approved, so it cannot rejoin by self-healing", async () => {
  const scenario = new Scenario();
  const [leader, removed, other] = byRole(await scenario.cluster());
  scenario.stop(removed);
  await scenario.changeVoters([leader, other], [leader, other]);
  const { approval, obstacle } = await requestRepairOffline(
    scenario,
    removed,
    await survivingIdentityOf(removed),
  );
  assert.equal(approval, null);
  assert.match(obstacle, /do not list it as a member/);
});

test('repairs of two corrupt members are approved in a five-node cluster, but not in a three-node one', async () => {
  for (const count of [3, 5]) {
    const scenario = new Scenario();
    const machines = count === 3 ? scenario.createThreeHosts() : scenario.createFiveHosts();
    await scenario.start(...machines);
    const followers = machines.filter((machine) => machine !== leaderOf(machines));
    const approvals = followers.slice(0, 2).map(requestRepair);
    await scenario.clock.advance(3000);
    assert.deepEqual(
      approvals.map(({ length }) => length),
      count === 3 ? [0, 0] : [1, 1],
    );
  }
});

test('a corrupt leader finds an intact voter to transfer leadership to', async () => {
  const scenario = new Scenario();
  const [leader, damaged, intact] = byRole(await scenario.cluster());
  damaged.process?.guard.reportFileHealth('a table is damaged', false);
  await scenario.clock.advance(100);
  assert.equal(leader.process?.guard.transferTargets[0], intact.node);
});

test('a node too corrupt to start gets repair approval if its cluster record or directory ID is still readable', async () => {
  const scenario = new Scenario();
  const [leader, damaged] = byRole(await scenario.cluster());
  scenario.stop(damaged);
  const { identity, cluster } = await survivingIdentityOf(damaged);
  for (const survivingIdentity of [
    { identity, cluster: null },
    { identity: null, cluster },
  ]) {
    const { approval } = await requestRepairOffline(scenario, damaged, survivingIdentity);
    assert.equal(approval?.cluster.id, clusterIdOf(leader));
  }
});

test('a new cluster at the same addresses cannot approve the repair of a corrupt node from the old cluster', async () => {
  const scenario = new Scenario();
  const [damaged, ...others] = await scenario.cluster();
  scenario.stop(damaged);
  for (const machine of others) wipe(machine);
  await scenario.start(...others);
  assert.ok(await scenario.write(leaderOf(others), 'elsewhere'));
  const survivingIdentity = await survivingIdentityOf(damaged);
  assert.equal((await requestRepairOffline(scenario, damaged, survivingIdentity)).approval, null);
  const { approval, obstacle } = await requestRepairOffline(scenario, damaged, {
    ...survivingIdentity,
    cluster: null,
  });
  assert.equal(approval, null);
  assert.match(obstacle, /do not prove that it belongs to the same cluster/);
});

test('members restarted on old copies of their data cannot approve the repair of the only node that has a write', async () => {
  const scenario = new Scenario();
  const [damaged, ...others] = byRole(await scenario.cluster());
  const copies = others.map((machine) => machine.copyDisk());
  assert.ok(await scenario.write(damaged, 'second'));
  await scenario.clock.advance(1000);
  scenario.stop(damaged, ...others);
  for (const [at, machine] of others.entries()) machine.disk = copies[at] ?? machine.disk;
  await scenario.start(...others);
  const { approval } = await requestRepairOffline(
    scenario,
    damaged,
    await survivingIdentityOf(damaged),
  );
  assert.equal(approval, null, others.map(admissionStatusOf).join());
});

test("a corrupt node's repair request times out if only a member without data responds", async () => {
  const scenario = new Scenario();
  const [damaged, wiped, down] = await scenario.cluster();
  scenario.stop(damaged, down);
  wipe(wiped);
  wiped.mayRejoin = true;
  await scenario.start(wiped);
  const { approval, obstacle } = await requestRepairOffline(
    scenario,
    damaged,
    await survivingIdentityOf(damaged),
  );
  assert.equal(approval, null);
  assert.match(obstacle, new RegExp(`${wiped.node} has no data`));
});
