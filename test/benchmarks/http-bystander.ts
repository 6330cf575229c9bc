/**
 * Metrics servers without a node, as a child process. Requests to them load the machine, but no
 * node of the cluster. The process sends their ports to its parent.
 */

import { registerNodeMetrics } from '../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../src/maelstrom/workloads/lin-kv.ts';
import { Registry } from '../../src/observe/metrics/registry.ts';
import { serveMetrics } from '../../src/observe/metrics/server.ts';

const ports: number[] = [];
for (let server = 0; server < 3; server++) {
  const registry = new Registry();
  registerNodeMetrics(registry, linKv, '', () => 0);
  const running = await serveMetrics({ registry, basePort: 0, position: 0, log: console.error });
  if (running !== null) ports.push(running.port);
}
process.send?.(ports);
