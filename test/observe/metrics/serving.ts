import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import {
  type RunningServer,
  type ServeOptions,
  serveMetrics,
} from '../../../src/observe/metrics/server.ts';
import { hangMs } from '../../support/process.ts';

/** Long timeouts, so that a slow machine causes no disconnects. */
const longTimeouts = {
  requestTimeoutMs: hangMs,
  keepAliveTimeoutMs: hangMs,
  idleTimeoutMs: hangMs,
};

/** Starts a metrics server on a free port, and collects its log lines. It is closed when the test ends. */
export async function serve(
  t: TestContext,
  options: Partial<ServeOptions> = {},
): Promise<RunningServer & { readonly logged: readonly string[] }> {
  const logged: string[] = [];
  const server = await serveMetrics({
    registry: new Registry(),
    basePort: 0,
    position: 0,
    log: (line) => logged.push(line),
    ...options,
    limits: { ...longTimeouts, ...options.limits },
  });
  assert.ok(server !== null, logged.join('\n'));
  t.after(() => server.close());
  return { ...server, logged };
}
