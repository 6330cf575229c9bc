/**
 * Tests load this into the process of a member, with `--import`. It obeys the lines of stdin, and answers each with a
 * line on stdout:
 *
 * - `memory`: collects garbage, and answers with the bytes that stay in the heap and in buffers, as a JSON array.
 * - `throw CODE`, `reject CODE`: a timer or a promise fails with this code of a system call, or with `-` for none.
 */

import { createInterface } from 'node:readline';
import { collectAll } from '../../support/retained.ts';

function retainedBytes(): string {
  // Run the garbage collector twice, because unreachable buffers are freed only by the second run.
  collectAll();
  collectAll();
  const { heapUsed, external } = process.memoryUsage();
  return JSON.stringify([heapUsed, external]);
}

createInterface({ input: process.stdin }).on('line', (line) => {
  const [verb, code] = line.split(' ');
  const error = Object.assign(new Error(`asked to ${line}`), code === '-' ? {} : { code });
  if (verb === 'reject') void Promise.reject(error);
  if (verb === 'throw')
    setImmediate(() => {
      throw error;
    });
  setImmediate(() => process.stdout.write(`${verb === 'memory' ? retainedBytes() : 'done'}\n`));
});
process.stdin.unref();
