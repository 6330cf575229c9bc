import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corruptionOf } from '../../../../src/persistence/integrity/file-corruption.ts';
import { readBootstrap } from '../../../../src/store/server/cluster/bootstrap.ts';
import { stringifyWithChecksum } from '../../../../src/store/server/directory/checksummed-json.ts';
import { realFiles } from '../../../../src/store/server/directory/text-files.ts';

const bootstrap = {
  cluster: 'c',
  node: 'n1',
  first: ['n1'],
  addresses: { n1: 'h:2380' },
  level: 5,
};

/** members.json as 0.4.0 writes it. */
const stored = `{"checksum":"485b83bf",
  "cluster": "c",
  "node": "n1",
  "first": [
    "n1"
  ],
  "addresses": {
    "n1": "h:2380"
  },
  "level": 5
}
`;

const read = (text: string) => readBootstrap({ dataDir: '/d' }, { ...realFiles, read: () => text });

test('members.json keeps the on-disk format of version 0.4.0', () => {
  assert.equal(stringifyWithChecksum(bootstrap, 2), stored);
  assert.deepEqual(read(stored), bootstrap);
});

test('no flipped bit or truncation of members.json is misread', () => {
  const bytes = Buffer.from(stored);
  for (const [at, byte] of bytes.entries()) {
    const changed = [0, 1, 2, 3, 4, 5, 6, 7].map((bit) =>
      Buffer.from(bytes).fill(byte ^ (1 << bit), at, at + 1),
    );
    for (const text of [bytes.subarray(0, at), ...changed].map(String)) {
      try {
        const found = read(text);
        assert.deepEqual({ ...found, ...bootstrap }, found);
      } catch (error) {
        assert.equal(corruptionOf(error)?.where, '/d/members.json', text);
      }
    }
  }
});

test('members.json is accepted after version 0.3.0 rewrites it, or after an operator edits it and removes the checksum', () => {
  const moved = { ...bootstrap, addresses: { n1: 'other:2380' } };
  assert.deepEqual(
    read(`${JSON.stringify({ ...JSON.parse(stored), ...moved }, null, 2)}\n`),
    moved,
  );
  const edited = stored.replace('h:2380', 'other:2380');
  assert.throws(() => read(edited), /members\.json is damaged: its checksum is wrong/);
  assert.deepEqual(read(edited.replace(/^.*/, '{')), moved);
});

test('a members.json with the wrong structure is reported as corrupt', () => {
  for (const text of ['null', '7', '[]', '{}', JSON.stringify({ ...bootstrap, addresses: null })]) {
    assert.throws(() => read(text), /members\.json is damaged/, text);
  }
});
