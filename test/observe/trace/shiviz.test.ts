/** ShiViz can read the exported log, and its vector clocks show the right causal order. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shivizLines, shivizPattern, type TraceEvent } from '../../../src/observe/trace/index.ts';
import { readTrace } from './read-trace.ts';
import { fileOf, simulatedTrace } from './simulated.ts';

interface Logged {
  readonly event: string;
  readonly host: string;
  readonly clock: { readonly [host: string]: number };
}

/** Parses a log as ShiViz does: the first line is the pattern, and the second the separator between runs. */
function parse(lines: readonly string[]): Logged[] {
  const [pattern = '', delimiter, ...log] = lines;
  assert.equal(delimiter, '');
  const found = log.join('\n').matchAll(new RegExp(pattern, 'gm'));
  return Array.from(found, ({ groups }) => ({
    event: groups?.['event'] ?? '',
    host: groups?.['host'] ?? '',
    clock: JSON.parse(groups?.['clock'] ?? ''),
  }));
}

/** Checks ShiViz's rules: a host's own counter grows by one per event, and no clock refers to an unknown event. */
function assertConsistent(log: readonly Logged[]): void {
  const counters = new Map<string, number>();
  for (const { host, clock } of log) {
    const count = (counters.get(host) ?? 0) + 1;
    counters.set(host, count);
    assert.equal(clock[host], count);
    for (const [other, known] of Object.entries(clock)) {
      assert.ok(
        known <= (counters.get(other) ?? 0),
        `${host}'s clock refers to a future event of ${other}`,
      );
    }
  }
}

const describe = (event: TraceEvent): string => JSON.stringify(event);

test("ShiViz export: a receiver's vector clock includes the sender's", async () => {
  const { lines } = await simulatedTrace(17);
  const { events } = readTrace(fileOf(lines));
  const log = parse([...shivizLines(events, { hasNetwork: true, describe })]);
  assertConsistent(log);
  const sent = new Map<number, Logged>();
  let received = 0;
  for (const entry of log) {
    const [, , kind, id] = /^(\S+) ms .*"kind":"(send|receive)","id":(\d+)/.exec(entry.event) ?? [];
    if (kind === 'send') sent.set(Number(id), entry);
    if (kind !== 'receive') continue;
    received++;
    const { clock } = sent.get(Number(id)) ?? assert.fail(`${id} was not sent`);
    for (const [host, known] of Object.entries(clock)) assert.ok((entry.clock[host] ?? 0) >= known);
  }
  assert.ok(received > 200, String(received));
  assert.ok(
    log.some(({ event }) => event.includes('"roleChange"')),
    'role changes are exported',
  );
  assert.equal(log.length > received + sent.size, true);
});

test('ShiViz export: without network events, messages are matched by their content', async () => {
  const { lines } = await simulatedTrace(5);
  const { events } = readTrace(fileOf(lines));
  const log = parse([...shivizLines(events, { hasNetwork: false, describe })]);
  assertConsistent(log);
  const receipts = log.filter(({ event }) => event.includes('"kind":"receive","message"'));
  assert.ok(receipts.length > 100, String(receipts.length));
  const from = /"from":"(n\d)"/;
  const informed = receipts.filter(({ event, clock }) => {
    const sender = from.exec(event)?.[1] ?? '';
    return (clock[sender] ?? 0) > 0;
  });
  assert.equal(informed.length, receipts.length, "each receiver's clock includes the sender");
});

test('ShiViz export: the log pattern is the default of ShiViz', () => {
  const log = parse([shivizPattern, '', 'something happens', 'n1 {"n1":1}', 'else', 'n2 {"n2":1}']);
  assert.deepEqual(log, [
    { event: 'something happens', host: 'n1', clock: { n1: 1 } },
    { event: 'else', host: 'n2', clock: { n2: 1 } },
  ]);
});
