/** Only a newline ends a message. JSON allows U+2028 and U+2029 in a string, and `node:readline` splits at them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Child, repositoryFile } from '../../support/process.ts';

for (const program of [
  'bin/short-raft',
  'examples/bin/minimal-node',
  'course/skeletons/javascript/node.mjs',
  'course/skeletons/typescript/node.ts',
]) {
  test(`${program} reads a message with U+2028 as one line`, async (t) => {
    const node = new Child(process.execPath, [repositoryFile(program)]);
    t.after(() => node.process.kill());
    const body = {
      type: 'init',
      msg_id: 1,
      node_id: 'n1',
      node_ids: ['n1'],
      note: 'a\u2028b\u2029c',
    };
    node.write(`${JSON.stringify({ src: 'c0', dest: 'n1', body })}\n`);
    await node.until(({ lines }) => lines.length > 0);
    assert.equal(JSON.parse(node.lines[0] ?? '').body.type, 'init_ok');
  });
}
