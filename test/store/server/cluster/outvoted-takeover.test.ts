/** After migration from etcd, a voter whose log differs joins the majority, unless that could lose a write. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readBootstrap } from '../../../../src/store/server/cluster/bootstrap.ts';
import type { PeerIntroduction } from '../../../../src/store/server/cluster/introduction.ts';
import { bootstrapIfOutvoted } from '../../../../src/store/server/cluster/outvoted-takeover.ts';
import { realFiles } from '../../../../src/store/server/directory/text-files.ts';

/** members.json as version 0.4.0 writes it when migrating from etcd, without the checksum. */
const stored = `{
  "cluster": "etcd continued as 1",
  "node": "a",
  "first": ["a", "b", "c"],
  "addresses": { "a": "a:1", "b": "b:1", "c": "c:1" },
  "etcdLog": { "cluster": "e7", "lastChange": 20, "committedChange": 18 }
}`;

const read = (text: string) =>
  readBootstrap({ dataDir: 'data' }, { ...realFiles, read: () => text }) ?? assert.fail();

const local = read(stored);

const membersWith = (started: string) =>
  local.first.map((node) => ({
    node,
    peerURLs: [`http://${node}:1`],
    hasStarted: started.includes(node),
  }));

const majority: PeerIntroduction = {
  url: 'http://b:1',
  cluster: 'etcd continued as 2',
  identity: null,
  node: 'b',
  isNewest: true,
  first: local.first,
  level: 5,
  members: membersWith('bc'),
  etcdLog: { cluster: 'e7', lastChange: 18, committedChange: 17 },
};

/** The expected members.json after the member has discarded its state to join the majority. */
const storedAfter = `{
  "cluster": "etcd continued as 2",
  "node": "a",
  "first": ["a", "b", "c"],
  "level": 5,
  "addresses": { "a": "a:1", "b": "b:1", "c": "c:1" },
  "etcdPeerURLs": [["a", ["http://a:1"]], ["b", ["http://b:1"]], ["c", ["http://c:1"]]],
  "isOutvoted": true
}`;

test('after migration from etcd, a member whose log differs joins the majority if they have all its committed entries', () => {
  assert.deepEqual(bootstrapIfOutvoted(local, [majority]), read(storedAfter));
});

test('after migration from etcd, a member keeps its own state unless it knows that a majority has its committed entries', () => {
  for (const other of [
    { isNewest: false },
    { cluster: local.cluster },
    { etcdLog: undefined },
    { etcdLog: { cluster: 'other', lastChange: 30, committedChange: 30 } },
    { etcdLog: { cluster: 'e7', lastChange: 17, committedChange: 17 } },
    { members: membersWith('abc') },
    { members: majority.members.slice(1) },
  ]) {
    assert.equal(
      bootstrapIfOutvoted(local, [{ ...majority, ...other }]),
      null,
      JSON.stringify(other),
    );
  }
  assert.equal(bootstrapIfOutvoted({ ...local, etcdLog: undefined }, [majority]), null);
});
