import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { hangMs } from '../../support/process.ts';
import { connectTo, readToEnd } from './raw-http.ts';

/** A program that serves all standard metric families, prints its port, and should exit when its stdin ends. */
const program = `
  import { registerNodejsFamilies } from '${import.meta.resolve('../../../src/observe/metrics/nodejs-families.ts')}';
  import { registerProcessFamilies } from '${import.meta.resolve('../../../src/observe/metrics/process-families.ts')}';
  import { Registry } from '${import.meta.resolve('../../../src/observe/metrics/registry.ts')}';
  import { serveMetrics } from '${import.meta.resolve('../../../src/observe/metrics/server.ts')}';
  process.stdin.resume();
  const registry = new Registry();
  registerProcessFamilies(registry);
  registerNodejsFamilies(registry);
  const server = await serveMetrics({ registry, basePort: 0, position: 0, log: console.error });
  console.log(server.port);
`;

const timeout = hangMs;

test('a metrics server with open connections does not keep the process alive', {
  timeout,
}, async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => child.kill());
  const exited = once(child, 'exit');
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  const port = Number(line);

  const silent = await connectTo(port);
  const halfway = await connectTo(port);
  halfway.write('GET /metrics HTTP/1.1\r\n');
  const keptAlive = await connectTo(port);
  keptAlive.write('GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n');
  await once(keptAlive, 'readable');

  child.stdin.end();
  const closed = Promise.all([silent, halfway, keptAlive].map(readToEnd));
  assert.deepEqual(await exited, [0, null]);
  await closed;
});
