/** Frames are read correctly in chunks of any size, and invalid ones are refused at once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  type Frame,
  FrameError,
  FrameReader,
  frame,
  frameHeader,
} from '../../../src/cluster/transport/tcp/frames.ts';

const bodies = ['', 'x', 'a message', '\u{1F600} and more'].map((text) => Buffer.from(text));
const stream = Buffer.concat(bodies.map((body) => frame('message', body)));

function read(chunks: readonly Buffer[], maxBodyBytes = 100): Frame[] {
  const reader = new FrameReader(maxBodyBytes);
  const frames: Frame[] = [];
  for (const chunk of chunks) reader.push(chunk, (frame) => frames.push(frame));
  return frames;
}

const expected = bodies.map((body) => body.toString());
const textsOf = (frames: readonly Frame[]): string[] =>
  frames.map(({ body }) => Buffer.from(body).toString());

test('peer frames are parsed identically when the stream is split at any one or two offsets', () => {
  for (let first = 0; first <= stream.length; first++) {
    for (let second = first; second <= stream.length; second++) {
      const chunks = [
        stream.subarray(0, first),
        stream.subarray(first, second),
        stream.subarray(second),
      ];
      assert.deepEqual(textsOf(read(chunks)), expected, `cut at ${first} and ${second}`);
    }
  }
});

test('peer frames are parsed identically when the stream arrives byte by byte', () => {
  assert.deepEqual(textsOf(read([...stream].map((byte) => Buffer.of(byte)))), expected);
});

test('every kind of peer frame survives a round trip', () => {
  for (const kind of ['hello', 'welcome', 'rejection', 'message', 'ping', 'pong'] as const) {
    assert.equal(read([Buffer.from(frame(kind))])[0]?.kind, kind);
  }
});

test('an oversized peer frame is rejected from its header, before its body arrives', () => {
  const header = Buffer.from(frameHeader('message', 101));
  assert.throws(() => read([header]), FrameError);
  assert.deepEqual(
    read([Buffer.from(frameHeader('message', 100))]),
    [],
    'a 100-byte body is allowed',
  );
});

test('the peer frame reader rejects invalid headers', () => {
  const garbage = ['GET / HTTP/1.1\r\n', '\0\0\0\0M', '\0\0\0\x01?', '\xff\xff\xff\xffM'];
  for (const text of garbage) {
    assert.throws(() => read([Buffer.from(text, 'latin1')]), FrameError, JSON.stringify(text));
  }
});

test('a peer frame that arrives in tiny chunks uses no more memory than one that arrives at once', () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  const usedBytes = (): number => {
    collectGarbage();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  };
  const reader = new FrameReader(2 ** 20);
  reader.push(Buffer.from(frameHeader('message', 300_001)), () => assert.fail('premature frame'));
  const before = usedBytes();
  for (let count = 0; count < 300_000; count++) {
    reader.push(Buffer.alloc(1), () => assert.fail('premature frame'));
  }
  const grownBytes = usedBytes() - before;
  assert.ok(grownBytes < 5_000_000, `receiving 300,000 bytes used ${grownBytes} bytes`);
  const lengths: number[] = [];
  reader.push(Buffer.alloc(1), ({ body }) => lengths.push(body.length));
  assert.deepEqual(lengths, [300_001]);
});
