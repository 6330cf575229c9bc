/**
 * Tests load this into a member's process, with `--import`. It reads one command per line from stdin, and responds to
 * each with a line on stdout:
 *
 * - `memory`: collects garbage, and prints the bytes retained in the heap and in buffers, as a JSON array.
 * - `throw CODE`, `reject CODE`: causes an uncaught exception or unhandled rejection with this errno code (`-`: none).
 */

import { createInterface } from 'node:readline';
import { collectGarbage } from '../../support/garbage-collection.ts';

function retainedBytes(): string {
  // Run the garbage collector twice, because unreachable buffers are freed only by the second run.
  collectGarbage();
  collectGarbage();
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
