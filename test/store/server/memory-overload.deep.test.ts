/** Three members with 256 MiB of memory each are offered more than they can serve. Prints their peak RSS. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { raftwrightCommand, StoreCluster } from '../../benchmarks/store-cluster.ts';
import { StoreLoad } from '../../benchmarks/store-load.ts';
import { deepTest } from '../../support/tiers.ts';

const mebibyte = 2 ** 20;

const phases = [
  { name: 'puts', sizes: [500_000, 500_000], clients: 60 },
  { name: 'puts', sizes: [3000, 3000], clients: 2000 },
] as const;

deepTest('overloaded members with mutual TLS stay within 256 MiB', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-memory-'));
  const command = [...raftwrightCommand, '--memory-bytes=256MiB', '--quota-backend-bytes=-1'];
  const cluster = await StoreCluster.start(command, directory, 3, true);
  const load = new StoreLoad(cluster);
  try {
    await load.run({ name: 'fill', seed: 1, keys: 3000, sizes: [3000, 3000] });
    for (const phase of phases) {
      const { waitsMs } = await load.run({ ...phase, perSecond: 0, ms: 15_000, timeoutMs: 5000 });
      const peaks = cluster.peakMemoryBytes.map((bytes) => Math.ceil(bytes / mebibyte));
      const text = `${waitsMs.length} puts of ${phase.sizes[0]} bytes: ${peaks.join(', ')} MiB`;
      t.diagnostic(text);
      assert.ok(Math.max(...peaks) <= 256, text);
    }
  } finally {
    load.close();
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
});
