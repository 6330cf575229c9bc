import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Child, repositoryFile } from '../../support/process.ts';

test('the minimal node serves read, write and cas, and reports them at /metrics', async (t) => {
  const node = new Child(repositoryFile('examples/bin/minimal-node'), ['--metrics-port', '0']);
  t.after(() => node.process.kill());
  const call = async (body: object): Promise<unknown> => {
    const msg_id = node.lines.length;
    node.write(`${JSON.stringify({ src: 'c1', dest: 'n0', body: { ...body, msg_id } })}\n`);
    await node.until(({ lines }) => lines.length > msg_id);
    const { type, code, value } = JSON.parse(node.lines[msg_id] ?? '').body;
    return code ?? value ?? type;
  };
  await call({ type: 'init', node_id: 'n0', node_ids: ['n0'] });
  await node.until(({ stderr }) => /leader in term/.test(stderr) && /metrics on .*\n/.test(stderr));

  assert.equal(await call({ type: 'read', key: 1 }), 20);
  assert.equal(await call({ type: 'write', key: 1, value: 'a' }), 'write_ok');
  assert.equal(await call({ type: 'cas', key: 1, from: 'b', to: 'c' }), 22);
  assert.equal(await call({ type: 'cas', key: 1, from: 'a', to: 'b' }), 'cas_ok');
  assert.equal(await call({ type: 'read', key: 1 }), 'b');

  const port = /"port":(\d+)/.exec(node.stderr)?.[1];
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  assert.equal(metrics, 'raft_term 1\nraft_is_leader 1\nraft_commit_index 4\n');
  node.process.stdin.end();
  assert.equal((await node.ended).status, 0);
});
