/** A client may revoke a lease just as it expires, and grant another with the same ID. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { memberAt, WanCluster } from '../wan-cluster.ts';

test("an acknowledged lease is not ended by the expiry of its ID's previous lease", async () => {
  const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({ roundTripMs: 300 }) });
  const [leader] = cluster.byRole;
  const grant = (ID: bigint, TTL: number): Promise<Buffer> =>
    cluster.begin(leader, 'Lease/LeaseGrant', leaseGrantRequest.encode({ ID, TTL }));
  const outcomes = new Set<string>();
  // Try every moment around the expiry, in steps of less than a round trip.
  for (let delayMs = 1600; delayMs <= 3000; delayMs += 100) {
    const ID = BigInt(delayMs);
    await cluster.within(7000, grant(ID, 2));
    await cluster.advance(delayMs);
    cluster.begin(leader, 'Lease/LeaseRevoke', leaseRequest.encode({ ID })).catch(() => {});
    const reuse = grant(ID, 30).then(
      () => 'granted',
      (error: Error) => error.message,
    );
    const outcome = await cluster.within(7000, reuse);
    outcomes.add(outcome);
    await cluster.advance(1000);
    if (outcome === 'granted') assert.equal(memberAt(leader).machine.leases.get(ID)?.ttl, 30);
  }
  assert.deepEqual(
    outcomes,
    new Set(['granted', 'Lease/LeaseGrant: etcdserver: request timed out']),
  );
});
