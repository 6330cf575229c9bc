/** Formats that differ between nodes, as during an upgrade, and formats that fail. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { withDefaults } from '../../src/library/formats.ts';
import { bytesFormat, jsonFormat, startNode } from '../../src/library/index.ts';
import { textBytesFormat } from '../../src/library/machine/text.ts';
import { advanceUntilSettled, leaderOf, Sum, startSumCluster } from './cluster.ts';

/** A command format that accepts only numbers up to a limit. */
const upTo = (max: number) =>
  jsonFormat((value) => {
    if (typeof value === 'number' && value <= max) return value;
    throw new TypeError(`a command is a number up to ${max}`);
  });

test('a command that the leader cannot decode is not appended, whichever node submits it', async () => {
  const errors: string[] = [];
  const observer = {
    onMalformedMessage: (from: string, fault: string) => errors.push(`${from}: ${fault}`),
  };
  const old = { formats: { command: upTo(10) }, observer };
  const cluster = await startSumCluster(old);
  const { clock, nodes, start } = cluster;
  await advanceUntilSettled(clock, nodes[0]?.command(1) ?? Promise.reject());
  const d = await start('d', { isJoining: true, formats: { command: upTo(20) } });
  const leader = leaderOf(cluster);
  await advanceUntilSettled(clock, leader.changeMembership(['a', 'b', 'c', 'd']));
  await assert.rejects(advanceUntilSettled(clock, d.command(11, { timeoutMs: 2000 })), {
    reason: 'timedOut',
    mayHaveHappened: true,
  });
  assert.match(errors[0] ?? '', /^d: a command cannot be read: a command is a number up to 10/);
  // No node has stopped.
  const sums = nodes.map((node) => node.command(1));
  assert.deepEqual([...(await advanceUntilSettled(clock, Promise.all(sums)))].sort(), [2, 3, 4]);
});

test('the error for an undecodable result says that the command has taken effect', async () => {
  const clock = new VirtualClock();
  const machine = () => new Sum();
  const formats = { result: upTo(10) };
  const node = await startNode({
    id: 'a',
    nodes: ['a'],
    machine,
    storage: 'memory',
    clock,
    formats,
  });
  await assert.rejects(advanceUntilSettled(clock, node.command(11)), {
    name: 'TypeError',
    message: /^the command has taken effect, but a result cannot be read: a command is a number/,
  });
  await assert.rejects(
    advanceUntilSettled(clock, node.query('sum')),
    /^TypeError: a result cannot be read/,
  );
  assert.equal(await advanceUntilSettled(clock, node.command(-1)), 10);
});

test('maxCommandBytes limits the encoded size of both text and binary commands', async () => {
  const clock = new VirtualClock();
  const machine = () => ({
    apply: (command: Uint8Array) => command.length,
    query: () => 0,
    snapshot: () => null,
    restore: () => {},
  });
  const node = await startNode({
    id: 'a',
    nodes: ['a'],
    machine,
    storage: 'memory',
    clock,
    formats: { command: bytesFormat },
    maxCommandBytes: 1000,
  });
  assert.equal(
    await advanceUntilSettled(clock, node.command(new Uint8Array(1000).fill(255))),
    1000,
  );
  await assert.rejects(node.command(new Uint8Array(1001).fill(255)), /a command of 1001 bytes/);
  await node.stop();
});

test('a copy of a JSON format uses the function that replaces one of its own', () => {
  const json = jsonFormat((value) => value);
  const encode = (value: unknown): Uint8Array => json.encode([String(value)]);
  const { command } = withDefaults({ command: { ...json, encode } });
  assert.deepEqual(command.decode(command.encode(1)), ['1']);
});

test('JSON has the same stored form with and without a detour through bytes', () => {
  const json = jsonFormat((value) => value);
  const direct = withDefaults({ command: json }).command;
  const detour = withDefaults({
    command: { ...json, decode: (data) => json.decode(data) },
  }).command;
  for (const value of ['', '\ufeffé😀', '\ud800', { a: [1.5, null, '\0'] }]) {
    const text = direct.encode(value);
    assert.equal(text, detour.encode(value));
    assert.deepEqual(direct.decode(textBytesFormat.decode(textBytesFormat.encode(text))), value);
  }
});
