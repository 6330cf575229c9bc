/** The admission of a member that starts after its cluster has bootstrapped, in virtual time. */

import { test } from 'node:test';
import { WanCluster } from '../wan-cluster.ts';

test('a member that is wiped during its admission rejoins, if the voters have recorded different directories for it', async () => {
  const cluster = new WanCluster({ size: 3, linkOf: () => ({}) });
  const [n1, n2, n3] = [cluster.add(3), cluster.add(3), cluster.add(3)];
  n1.start();
  n2.start();
  await cluster.until('bootstrap', () => n1.isFullyOperational && n2.isFullyOperational);
  cluster.hosts.partition([n2.address]);
  n3.start();
  await cluster.advance(10_000);
  n3.loseDirectory();
  cluster.hosts.partition([n1.address]);
  n3.start();
  await cluster.advance(10_000);
  cluster.hosts.partition([]);
  await cluster.until('rejoining', () => n3.isFullyOperational);
});
