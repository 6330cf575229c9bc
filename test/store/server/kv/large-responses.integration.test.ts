/** Large responses reuse buffers, which must not be overwritten while they are still being sent. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../../src/store/client/index.ts';
import { Members } from '../members.ts';

const keys = 150;
const textOf = (key: string, version: number): string => `${key}/${version} `.repeat(700);

test('many concurrent large responses are correct, even when some clients disconnect', async () => {
  const { ports } = await Members.start(1);
  const endpoints = [`127.0.0.1:${ports[0]}`];
  const writer = connect({ endpoints });
  const names = Array.from({ length: keys }, (_, at) => `key ${String(at).padStart(4, '0')}`);
  for (const name of names) await writer.put(name, textOf(name, 0));

  let isOver = false;
  const writing = (async () => {
    for (let version = 1; !isOver; version++) {
      for (const name of names) await writer.put(name, textOf(name, version));
    }
  })();
  const read = async (): Promise<void> => {
    const reader = connect({ endpoints });
    for (let round = 0; round < 10; round++) {
      let found = 0;
      for await (const { key, value } of reader.range({ prefix: 'key ' })) {
        assert.equal(key, names[found++]);
        assert.equal(value, textOf(key, Number(/\/(\d+) /.exec(value)?.[1])));
      }
      assert.equal(found, keys);
    }
    reader.close();
  };
  const leave = async (): Promise<void> => {
    for (let round = 0; round < 10; round++) {
      const client = connect({ endpoints });
      const reading = client.range({ prefix: 'key ' }).next();
      setImmediate(() => client.close());
      await reading.catch(() => {});
    }
  };
  await Promise.all([...Array.from({ length: 12 }, read), leave(), leave()]);
  isOver = true;
  await writing;
  writer.close();
});
