/** The computed length of lines is exact for any content. */

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { StreamedNode } from './streams.ts';

const running: StreamedNode[] = [];

afterEach(() => {
  for (const node of running.splice(0)) node.end();
});

interface ObservedNode {
  readonly node: StreamedNode;
  readonly read: (readonly [peer: string, bytes: number])[];
  readonly written: (readonly [peer: string, bytes: number])[];
}

async function startObservedNode(): Promise<ObservedNode> {
  const read: (readonly [string, number])[] = [];
  const written: (readonly [string, number])[] = [];
  const node = await StreamedNode.initialized(undefined, {
    observer: {
      onLineRead: (src, bytes) => void read.push([src, bytes]),
      onLineWritten: (dest, bytes) => void written.push([dest, bytes]),
    },
  });
  running.push(node);
  read.length = 0;
  written.length = 0;
  return { node, read, written };
}

/** The total size of the lines written to `dest`, measured from the output itself. */
function bytesTo(lines: readonly string[], dest: string): number {
  return lines
    .filter((line) => line !== '' && JSON.parse(line).dest === dest)
    .reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0);
}

test('the observer gets the byte size of each written line, ASCII or not', async () => {
  const { node, written } = await startObservedNode();
  const before = node.writes.length;
  for (const value of ['plain', 'grün', '😀😀', '', 'x'.repeat(100_000), 'é'.repeat(100_000)]) {
    node.node.send('n2', { type: 'note', value });
    node.node.send('n3', { type: 'note', value: `${value}${value}` });
  }
  await new Promise((resolve) => setImmediate(resolve));
  const lines = node.writes.slice(before).join('').split('\n');
  assert.equal(written.length, 12);
  for (const dest of ['n2', 'n3']) {
    const reportedBytes = written
      .filter(([to]) => to === dest)
      .reduce((sum, [, bytes]) => sum + bytes, 0);
    assert.equal(reportedBytes, bytesTo(lines, dest), dest);
  }
});

test('the observer gets the byte size of each message read, but not of malformed lines', async () => {
  const { node, read } = await startObservedNode();
  const line = (value: string): string =>
    `${JSON.stringify({ src: 'n2', dest: 'n1', body: { type: 'note', value } })}\n`;
  const lines = [line('plain'), line('grün'), line('😀'), line('x'.repeat(50_000))];
  for (const each of lines) node.write(each);
  node.write('not a message\n');
  await node.ask({ type: 'magic' });
  const peerLines = read.filter(([src]) => src === 'n2');
  assert.deepEqual(
    peerLines.map(([, bytes]) => bytes),
    lines.map((each) => Buffer.byteLength(each)),
  );
});
