import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  admittedBindings,
  newClaims,
  nextRejoinChange,
} from '../../../src/cluster/identity/admission.ts';
import type { Handshake } from '../../../src/cluster/identity/handshake.ts';
import {
  bindingOf,
  type ClusterRecord,
  vacantBinding,
} from '../../../src/cluster/identity/record.ts';
import { asNodeId } from '../../../src/raft/index.ts';
import { byRole, Scenario } from './scenario.ts';

test('a stale handshake from a removed member does not register its old data directory again', async () => {
  const [{ process }, { node }] = byRole(await new Scenario().cluster());
  const [before, core] = [process?.guard.cluster, process?.core];
  assert.ok(before && core);
  const released = { ...before, bindings: [{ ...vacantBinding(node), generation: 1 }] };
  const isClaimed = (directory: string, cluster: ClusterRecord): boolean => {
    const handshake = { directory, cluster, loss: null } as Handshake;
    return newClaims(released, core, new Map([[node, handshake]])).length > 0;
  };
  const holder = bindingOf(before, node)?.directory ?? '';
  assert.equal(isClaimed(holder, before), false);
  assert.equal(isClaimed(holder, released), true);
  assert.equal(isClaimed('successor', before), true);
});

test('a leader does not admit a directory for a member that it is removing', async () => {
  const [{ process }, { node }] = byRole(await new Scenario().cluster());
  const [before, core, replica] = [process?.guard.cluster, process?.core, process?.replica];
  assert.ok(before && core && replica);
  const bindings = before.bindings.map((it) => ({ ...it, isAdmitted: it.node !== node }));
  const cluster: ClusterRecord = { ...before, bindings };
  const handshakes = new Map(bindings.map((it) => [it.node, { cluster, loss: null } as Handshake]));
  assert.equal(admittedBindings(cluster, core, handshakes).length, 1);
  const remaining = replica.status().membership.voters.filter((voter) => voter !== node);
  void replica.changeMembership(remaining, []);
  assert.deepEqual(replica.status().membership.voters, remaining);
  assert.equal(admittedBindings(cluster, core, handshakes).length, 0);
});

test('a leader does not remove a member for data loss that it reported before its new directory was admitted', async () => {
  const scenario = new Scenario();
  const [{ process }, follower] = byRole(await scenario.cluster());
  const [record, core] = [process?.guard.cluster, process?.core];
  assert.ok(record && core);
  follower.stop();
  await scenario.clock.advance(10_000);
  const isRemoved = (directory: string, cluster: ClusterRecord | null): boolean => {
    const handshake = { directory, cluster, loss: 'lost', rejoinsAs: 'voter' } as Handshake;
    return nextRejoinChange(record, core, asNodeId(follower.node), handshake, 'voter') !== null;
  };
  const holder = bindingOf(record, follower.node)?.directory ?? '';
  assert.equal(isRemoved(holder, null), false);
  assert.equal(isRemoved(holder, record), true, 'an older copy of the directory');
  assert.equal(isRemoved('another', null), true);
});
