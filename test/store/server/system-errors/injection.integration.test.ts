import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Child } from '../../../support/process.ts';
import { Injection, skip } from './injection.ts';

/** Four threads write continuously. When stdin closes, the program prints the error codes that they got. */
const writer = `
  const fd = fs.openSync('/dev/null', 'w');
  const codes = new Set();
  function write(error) {
    if (error) codes.add(error.code);
    fs.write(fd, 'x', 0, write);
  }
  for (let thread = 0; thread < 4; thread++) write();
  process.stdin.resume().on('end', () => {
    console.log([...codes].join());
    process.exit();
  });
  console.log('writing');
`;

const fullDisk = { names: ['pwrite64'], error: 'ENOSPC', paths: [] };

test('stopping strace fault injection causes no spurious errors', { skip }, async (t) => {
  const child = new Child(process.execPath, ['-e', writer]);
  t.after(() => child.process.kill('SIGKILL'));
  await child.until(({ lines }) => lines.length > 0);
  for (let round = 0; round < 50; round++) {
    const injection = new Injection(child, fullDisk);
    await injection.hit();
    await injection.end();
  }
  child.process.stdin.end();
  await child.ended;
  assert.deepEqual(child.lines, ['writing', 'ENOSPC']);
});

test('strace fault injection can be stopped while its target process exits', {
  skip,
}, async (t) => {
  const child = new Child(process.execPath, ['-e', writer]);
  t.after(() => child.process.kill('SIGKILL'));
  await child.until(({ lines }) => lines.length > 0);
  const injection = new Injection(child, fullDisk);
  await injection.hit();
  child.process.kill('SIGKILL');
  await injection.end();
  assert.equal((await child.ended).signal, 'SIGKILL');
});
