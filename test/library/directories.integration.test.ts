/** Nodes over TCP are identified by their data directories. */

import assert from 'node:assert/strict';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Network, type Standing, startNode, TcpNetwork } from '../../src/library/index.ts';
import { eventLoopClock, freeAddresses, until } from '../cluster/transport/tcp-helpers.ts';
import { repositoryFile, run } from '../support/process.ts';
import { Sum, type SumNode, type SumOptions } from './cluster.ts';

const longTimeout = { timeoutMs: 600_000 };

/** Prepares addresses and data directories for the nodes, and returns functions that control them. */
async function createCluster(t: TestContext, nodes = ['a', 'b', 'c']) {
  const root = await mkdtemp(join(tmpdir(), 'raftwright-test-'));
  const addresses = await freeAddresses(...nodes);
  const running = new Map<string, SumNode>();
  const standings = new Map<string, Standing>();
  t.after(async () => {
    await Promise.all([...running.values()].map((node) => node.stop()));
    await rm(root, { recursive: true });
  });
  const start = async (id: string, overrides: Partial<SumOptions> = {}): Promise<SumNode> => {
    await running.get(id)?.stop();
    standings.delete(id);
    const node = await startNode({
      id,
      nodes,
      machine: () => new Sum(),
      clock: eventLoopClock,
      storage: { directory: join(root, id) },
      network: new TcpNetwork({ addresses }),
      observer: { onStanding: (standing) => standings.set(id, standing) },
      ...overrides,
    });
    running.set(id, node);
    return node;
  };
  const untilStanding = (kind: Standing['kind'], ...ids: string[]): Promise<void> =>
    until(`${ids} ${kind}`, () => ids.every((id) => standings.get(id)?.kind === kind));
  const wipe = async (id: string): Promise<void> => {
    await running.get(id)?.stop();
    await rm(join(root, id), { recursive: true });
  };
  /** A network that sends no identity handshakes. */
  const withoutHandshakes = (): Network => {
    const network = new TcpNetwork({ addresses });
    const { maxMessageBytes } = network;
    return { maxMessageBytes, open: ({ gate: _, ...endpoint }) => network.open(endpoint) };
  };
  return { root, running, start, untilStanding, wipe, withoutHandshakes };
}

test('a wiped node is excluded from the cluster, reports why, and rejoins with rejoinAs', async (t) => {
  const { start, untilStanding, wipe, running } = await createCluster(t);
  const [a] = await Promise.all([start('a'), start('b'), start('c')]);
  await untilStanding('admitted', 'a', 'b', 'c');
  await a.command(5, longTimeout);
  await wipe('c');
  const refused = await start('c');
  await untilStanding('lost', 'c');
  const cause = /c has been a member of the cluster \w+, and its directory is empty.*rejoinAs/;
  await assert.rejects(refused.command(1, { timeoutMs: 500 }), cause);
  assert.match(refused.explain(), cause);
  const c = await start('c', { rejoinAs: 'voter' });
  await untilStanding('admitted', 'c');
  await until('c is a voter again', () => {
    const { voters, outgoing } = c.status().committedMembership;
    return (
      c.status().commitIndex > 0 &&
      voters.at(-1) === 'c' &&
      outgoing.length === 0 &&
      c.queryStale('sum') === 5
    );
  });
  assert.equal(await running.get('b')?.query('sum', longTimeout), 5);
});

test('a cluster that ran without identity handshakes gets its ID once all nodes send them, and loses no command', async (t) => {
  const { start, untilStanding, wipe, withoutHandshakes } = await createCluster(t);
  const ids = ['a', 'b', 'c'];
  const [a] = await Promise.all(ids.map((id) => start(id, { network: withoutHandshakes() })));
  await a?.command(1, longTimeout);
  for (const [at, id] of ids.entries()) {
    const node = await start(id);
    if (id !== 'c') await untilStanding('unidentified', id);
    assert.equal(await node.command(1, longTimeout), at + 2);
  }
  await untilStanding('admitted', ...ids);
  await wipe('a');
  await start('a');
  await untilStanding('lost', 'a');
});

test('a node reads format 1 of cluster.json, and reports the cause if the file is invalid', async (t) => {
  const { root, start } = await createCluster(t, ['a']);
  const directory = join(root, 'a');
  const file = join(directory, 'cluster.json');
  await cp(repositoryFile('test/library/identified-store'), directory, { recursive: true });
  const text = await readFile(file, 'utf8');
  for (const [invalidText, cause] of [
    ['', /cluster\.json is damaged.*wal verify/],
    [text.replace('true', 'false'), /its checksum is wrong/],
    [text.replace(/"format": ?1/, '"format":3'), /is damaged: its format version is corrupt/],
    ['{"format":2,"state":{},"checksum":0}', /unsupported format 2/],
  ] as const) {
    await writeFile(file, invalidText);
    await assert.rejects(start('a'), cause);
    const verified = await run(repositoryFile('bin/raftwright'), ['wal', 'verify', directory]);
    assert.equal(verified.status, 1);
    assert.match(
      verified.stdout,
      /(damaged|refused) +cluster\.json.*(Delete cluster\.json|Use the version)/s,
    );
  }
  await writeFile(file, text);
  const node = await start('a');
  assert.equal(await node.query('sum', longTimeout), 7);
  await node.stop();
  const idIn = (json: string): unknown => JSON.parse(json).state.cluster.id;
  assert.equal(idIn(await readFile(file, 'utf8')), idIn(text));
});

test('rejoinAs requires a valid role and storage.directory', async () => {
  const options = { id: 'a', nodes: ['a'], machine: () => new Sum(), storage: 'memory' } as const;
  await assert.rejects(startNode({ ...options, rejoinAs: 'voter' }), /requires storage\.directory/);
  const rejoinAs = 'Voter' as 'voter';
  await assert.rejects(
    startNode({ ...options, rejoinAs }),
    /must be 'voter' or 'learner', got "Voter"/,
  );
});
