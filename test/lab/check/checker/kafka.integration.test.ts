/** Tests the Kafka checker with a scenario for each anomaly, and with random valid histories. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkKafka, type KafkaRules } from '../../../../src/lab/check/checker/kafka/check.ts';
import { reasonsOfKafka } from '../../../../src/lab/check/checker/kafka/describe.ts';
import type { KafkaOperation, Placed } from '../../../../src/lab/check/checker/kafka/operation.ts';
import { seeded } from './random.ts';

/**
 * Parses a history with one operation per line: the process, the start and end ranks, and the operation.
 *
 *     p1 0-1 send k a @0          (acknowledged at offset 0)
 *     p1 2-3 poll k@0 = 0:a 1:b   (from offset 0; without =, an empty response)
 *     p1 4-5 commit k@1
 *     p1 6-7 list k = 1           (without =, none)
 *
 * The prefixes `info:` and `fail:` set the outcome. `final:` marks a final operation.
 */
function history(...lines: readonly string[]): KafkaOperation[] {
  return lines.map((line) => {
    const match = /^p(\d+) (\d+)-(\d+) (?:(info|fail): )?(final: )?(\w+) (.*)$/.exec(line);
    if (match === null) throw new Error(`not an operation: ${line}`);
    const [, process, begin, end, outcome = 'ok', final, verb, rest = ''] = match;
    const moment = (rank: number) => ({
      rank,
      line: rank + 1,
      index: undefined,
      timeNs: undefined,
    });
    const base = {
      process: Number(process),
      outcome: outcome as 'ok' | 'info' | 'fail',
      invoked: moment(Number(begin)),
      completed: moment(Number(end)),
      isFinal: final !== undefined,
    };
    const [, key = '', from, result] = /^(\w+)(?:@(\d+))?(?: = (.*))?$/.exec(rest) ?? [];
    switch (verb) {
      case 'send': {
        const [, to = '', message = '', offset] = /^(\w+) (\w+)(?: @(\d+))?$/.exec(rest) ?? [];
        const at = offset === undefined ? undefined : Number(offset);
        return { ...base, f: 'send', key: to, message, offset: at };
      }
      case 'poll': {
        const messages = (result ?? '').split(' ').filter((it) => it !== '');
        const placed = messages.map((it): Placed => {
          const [offset = '', message = ''] = it.split(':');
          return { offset: Number(offset), message };
        });
        const asked = new Map([[key, Number(from)]]);
        const polled = new Map(placed.length > 0 ? [[key, placed]] : []);
        return { ...base, f: 'poll', asked, messages: polled };
      }
      case 'commit':
        return { ...base, f: 'commit', offsets: new Map([[key, Number(from)]]) };
      default: {
        const offsets = new Map(result === undefined ? [] : [[key, Number(result)]]);
        return { ...base, f: 'list', keys: [key], offsets };
      }
    }
  });
}

interface Scenario {
  readonly title: string;
  readonly history: readonly string[];
  readonly anomalies: readonly string[];
  readonly explanation?: string;
  readonly rules?: KafkaRules;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'accepts messages that are sent, polled and committed',
    history: [
      'p0 0-1 send k a @0',
      'p1 2-3 send k b @1',
      'p0 4-5 poll k@0 = 0:a 1:b',
      'p0 6-7 commit k@1',
      'p1 8-9 list k = 1',
      'p1 10-11 poll k@2',
    ],
    anomalies: [],
    rules: { linearizable: true, contiguous: true },
  },
  {
    title: 'accepts sparse offsets by default',
    history: ['p0 0-1 send k a @3', 'p0 2-3 send k b @7', 'p1 4-5 poll k@0 = 3:a 7:b'],
    anomalies: [],
  },
  {
    title: 'rejects sparse offsets in contiguous mode',
    history: ['p0 0-1 send k a @3', 'p0 2-3 send k b @7', 'p1 4-5 poll k@0 = 3:a 7:b'],
    anomalies: ['poll-gap'],
    rules: { contiguous: true },
  },
  {
    title: 'counts a message that was never polled, without failing',
    history: ['p0 0-1 send k a @0', 'p0 2-3 send k b @1', 'p1 4-5 poll k@0 = 0:a'],
    anomalies: [],
  },
  {
    title: 'reports a lost write if an acknowledged message is never polled but a later one is',
    history: ['p0 0-1 send k a @0', 'p0 2-3 send k b @1', 'p1 4-5 poll k@1 = 1:b'],
    anomalies: ['lost-write'],
    explanation:
      'A wrote a at offset 0 of key k, but no client ever polled it, though B polled offset 1',
  },
  {
    title: 'allows an unacknowledged message to be lost',
    history: ['p0 0-1 info: send k a', 'p0 2-3 send k b @1', 'p1 4-5 poll k@0 = 1:b'],
    anomalies: [],
  },
  {
    title: 'allows an unacknowledged message to be polled',
    history: ['p0 0-1 info: send k a', 'p0 2-3 send k b @1', 'p1 4-5 poll k@0 = 0:a 1:b'],
    anomalies: [],
    rules: { linearizable: true, contiguous: true },
  },
  {
    title: 'reports a message as unobserved if a final poll is empty',
    history: ['p0 0-1 send k a @0', 'p1 2-3 final: poll k@0'],
    anomalies: ['unobserved'],
    explanation:
      'A wrote a at offset 0 of key k; B asked for the rest of the key in a final poll, and received nothing',
  },
  {
    title: 'accepts an empty non-final poll by default',
    history: ['p0 0-1 send k a @0', 'p1 2-3 poll k@0'],
    anomalies: [],
  },
  {
    title: 'reports an empty poll after a send as stale in linearizable mode',
    history: ['p0 0-1 send k a @0', 'p1 2-3 poll k@0'],
    anomalies: ['stale-poll'],
    explanation:
      'A showed that offset 0 of key k exists, but B, which began after A ended and polled from 0, received nothing',
    rules: { linearizable: true },
  },
  {
    title: 'accepts an empty poll that is concurrent with the send in linearizable mode',
    history: ['p0 0-3 send k a @0', 'p1 1-2 poll k@0'],
    anomalies: [],
    rules: { linearizable: true },
  },
  {
    title: 'reports two messages at one offset',
    history: ['p0 0-1 send k a @0', 'p1 2-3 send k b @0'],
    anomalies: ['inconsistent-offsets'],
    explanation: 'offset 0 of key k held a (A) and b (B)',
  },
  {
    title: 'reports one message at two offsets',
    history: ['p0 0-1 send k a @0', 'p1 2-3 poll k@0 = 0:a 1:a'],
    anomalies: ['duplicate'],
    explanation: 'message a of key k appeared at offsets 0 and 1',
  },
  {
    title: 'reports a polled message that was never sent to its key',
    history: ['p0 0-1 send j a @0', 'p1 2-3 poll k@0 = 0:a', 'p1 4-5 poll j@0 = 0:a'],
    anomalies: ['garbage-read'],
  },
  {
    title: 'reports a message that is polled before it is sent',
    history: ['p1 0-1 poll k@0 = 0:a', 'p0 2-3 send k a @0'],
    anomalies: ['garbage-read'],
    explanation: 'A polled a at offset 0 of key k, which B sent only later',
  },
  {
    title: 'reports a polled message whose send failed',
    history: ['p0 0-1 fail: send k a', 'p1 2-3 poll k@0 = 0:a'],
    anomalies: ['aborted-read'],
  },
  {
    title: 'reports a poll that skips an existing message',
    history: [
      'p0 0-1 send k a @0',
      'p0 2-3 send k b @1',
      'p0 4-5 send k c @2',
      'p1 6-7 poll k@0 = 0:a 2:c',
      'p2 8-9 poll k@0 = 0:a 1:b 2:c',
    ],
    anomalies: ['poll-skip-internal'],
    explanation: 'A received offset 2 of key k after offset 0, skipping offset 1, which has b (B)',
  },
  {
    title: 'reports a message skipped between two polls of a client',
    history: [
      'p0 0-1 send k a @0',
      'p0 2-3 send k b @1',
      'p0 4-5 send k c @2',
      'p1 6-7 poll k@0 = 0:a',
      'p1 8-9 poll k@1 = 2:c',
      'p2 10-11 poll k@0 = 0:a 1:b 2:c',
    ],
    anomalies: ['poll-skip-external'],
    explanation:
      'A polled key k from offset 1, but the response begins at 2, skipping offset 1, which has b (B)',
  },
  {
    title: 'lets a reassigned client start at a later message by default',
    history: [
      'p0 0-1 send k a @0',
      'p0 2-3 send k b @1',
      'p1 4-5 poll k@0 = 1:b',
      'p2 6-7 poll k@0 = 0:a 1:b',
    ],
    anomalies: [],
  },
  {
    title: 'requires a poll to start at the requested offset in linearizable mode',
    history: [
      'p0 0-1 send k a @0',
      'p0 2-3 send k b @1',
      'p1 4-5 poll k@0 = 1:b',
      'p2 6-7 poll k@0 = 0:a 1:b',
    ],
    anomalies: ['poll-skip-external'],
    rules: { linearizable: true },
  },
  {
    title: 'reports a message repeated in two consecutive polls of a client',
    history: [
      'p0 0-1 send k a @0',
      'p0 2-3 send k b @1',
      'p1 4-5 poll k@0 = 0:a',
      'p1 6-7 poll k@1 = 0:a 1:b',
    ],
    anomalies: ['poll-nonmonotonic-external'],
  },
  {
    title: 'reports decreasing offsets within a poll',
    history: ['p0 0-1 send k a @0', 'p0 2-3 send k b @1', 'p1 4-5 poll k@0 = 0:a 1:b 0:a'],
    anomalies: ['poll-nonmonotonic-internal'],
  },
  {
    title: 'reports decreasing offsets in two sends of a client',
    history: ['p0 0-1 send k a @1', 'p0 2-3 send k b @0'],
    anomalies: ['send-nonmonotonic'],
    explanation:
      'A ended with offset 1 of key k, and B, which began after that, wrote b at offset 0',
  },
  {
    title: 'accepts decreasing send offsets if the client was assigned other keys in between',
    history: ['p0 0-1 send k a @1', 'p0 2-3 list j', 'p0 4-5 send k b @0'],
    anomalies: [],
  },
  {
    title:
      'reports decreasing send offsets if the client was reassigned in between but kept the same key',
    history: ['p0 0-1 send k a @1', 'p0 2-3 list k', 'p0 4-5 send k b @0'],
    anomalies: ['send-nonmonotonic'],
  },
  {
    title: 'accepts decreasing send offsets across clients by default',
    history: ['p0 0-1 send k a @1', 'p1 2-3 send k b @0'],
    anomalies: [],
  },
  {
    title: 'reports decreasing send offsets across clients in linearizable mode',
    history: ['p0 0-1 send k a @1', 'p1 2-3 send k b @0'],
    anomalies: ['send-order-realtime'],
    rules: { linearizable: true },
  },
  {
    title: 'accepts any committed offsets by default, like Maelstrom',
    history: ['p0 0-1 list k = 0', 'p0 2-3 commit k@5', 'p1 4-5 commit k@3', 'p2 6-7 list k = 3'],
    anomalies: [],
  },
  {
    title:
      'allows list_committed_offsets to return only offsets that were committed, in linearizable mode',
    history: ['p0 0-1 list k = 0'],
    rules: { linearizable: true },
    anomalies: ['committed-unknown'],
  },
  {
    title: 'reports a committed offset that decreases',
    history: ['p0 0-1 commit k@5', 'p1 2-3 commit k@3', 'p2 4-5 list k = 3', 'p2 6-7 list k = 5'],
    rules: { linearizable: true },
    anomalies: ['committed-backwards'],
    explanation:
      'offset 5 of key k was committed when A ended, but B, which began after that, received 3',
  },
  {
    title: 'reports a committed offset that disappears',
    history: ['p0 0-1 commit k@5', 'p1 2-3 list k'],
    rules: { linearizable: true },
    anomalies: ['committed-backwards'],
  },
  {
    title:
      'requires a committed offset to stay visible once list_committed_offsets has returned it',
    history: ['p0 0-9 info: commit k@5', 'p1 2-3 list k = 5', 'p1 4-5 list k'],
    rules: { linearizable: true },
    anomalies: ['committed-backwards'],
  },
  {
    title: 'lets list_committed_offsets see or miss a concurrent commit',
    history: ['p0 0-5 commit k@5', 'p1 1-2 list k = 5', 'p2 1-4 list k'],
    rules: { linearizable: true },
    anomalies: [],
  },
  {
    title: 'reports a list_committed_offsets result that no client had committed',
    history: ['p0 0-1 commit k@5', 'p1 2-3 list k = 6', 'p0 4-5 commit k@6'],
    rules: { linearizable: true },
    anomalies: ['committed-unknown'],
    explanation: 'A listed offset 6 of key k as committed, but no client had committed it',
  },
  {
    title: 'does not count a failed commit as committed',
    history: ['p0 0-1 fail: commit k@5', 'p1 2-3 list k = 5'],
    rules: { linearizable: true },
    anomalies: ['committed-unknown'],
  },
];

for (const { title, history: lines, anomalies, explanation, rules } of scenarios) {
  test(`checkKafka ${title}`, () => {
    const result = checkKafka(history(...lines), rules);
    const description = reasonsOfKafka(result).join('\n');
    assert.deepEqual(
      [...new Set(result.anomalies.map(({ name }) => name))],
      anomalies,
      description,
    );
    assert.equal(result.verdict, anomalies.length > 0 ? 'invalid' : 'valid');
    if (explanation !== undefined)
      assert.ok(description.includes(`\n  ${explanation}.`), description);
  });
}

test('checkKafka lets a poll response omit a requested key if the response is already very large', () => {
  const findings = (count: number, text: string) => {
    const placed = Array.from({ length: count }, (_, offset) => ({
      offset,
      message: text + offset,
    }));
    const sends = placed.map(
      ({ offset, message }) => `p0 ${offset}-${offset} send j ${message} @${offset}`,
    );
    const operations = history(...sends, 'p0 2000-2001 send k a @0', 'p1 2002-2003 poll j@0');
    const poll = operations.at(-1);
    assert.ok(poll?.f === 'poll');
    const both = {
      ...poll,
      asked: new Map([
        ['j', 0],
        ['k', 0],
      ]),
      messages: new Map([['j', placed]]),
    };
    const { anomalies } = checkKafka([...operations.slice(0, -1), both], { linearizable: true });
    return anomalies.map(({ name }) => name);
  };
  assert.deepEqual(findings(10, 'm'), ['stale-poll']);
  assert.deepEqual(findings(1000, 'm'), []);
  assert.deepEqual(findings(10, 'm'.repeat(10_000)), []);
});

test('checkKafka rejects a history that sends a message to a key twice, and reports the line', () => {
  const twice = history('p0 0-1 send k a @0', 'p0 2-3 send k a @1');
  assert.throws(() => checkKafka(twice), /line 3: a is sent to key k a second time/);
});

test('checkKafka counts unpolled messages and offset gaps', () => {
  const { figures } = checkKafka(
    history('p0 0-1 send k a @0', 'p0 2-3 send k b @3', 'p1 4-5 poll k@0 = 0:a'),
  );
  assert.deepEqual(figures, { keys: 1, acknowledged: 2, polled: 1, unobserved: 1, gaps: 2 });
});

test("checkKafka lets a final poll omit one key's messages if that poll returns messages of another key", () => {
  const [send, other, poll] = history(
    'p0 0-1 send k a @0',
    'p0 2-3 send m b @0',
    'p1 4-5 final: poll k@0',
  );
  assert.ok(send?.f === 'send' && other?.f === 'send' && poll?.f === 'poll');
  const asked = new Map([...poll.asked, ['m', 0]]);
  const messages = new Map([['m', [{ offset: 0, message: 'b' }]]]);
  assert.equal(checkKafka([send, other, { ...poll, asked, messages }]).verdict, 'valid');
  assert.deepEqual(checkKafka([send, other, { ...poll, asked }]).counts, { unobserved: 2 });
});

/** Simulates in-memory logs, with clients that poll from their own positions, like those of the test harness. */
function simulateHistory(seed: number): KafkaOperation[] {
  const random = seeded(seed);
  const below = (n: number): number => Math.floor(random() * n);
  const logs = new Map<string, string[]>();
  const committed = new Map<string, number>();
  const positions = Array.from({ length: 4 }, () => new Map<string, number>());
  const operations: KafkaOperation[] = [];
  let rank = 0;
  for (let count = 0; count < 150; count++) {
    const process = below(4);
    const key = `k${below(3)}`;
    const log = logs.get(key) ?? [];
    logs.set(key, log);
    const outcome = random() < 0.1 ? 'info' : random() < 0.1 ? 'fail' : 'ok';
    const happens = outcome === 'ok' || (outcome === 'info' && random() < 0.5);
    const moment = () => ({ rank: rank++, line: rank, index: undefined, timeNs: undefined });
    const base = {
      process,
      outcome,
      invoked: moment(),
      completed: moment(),
      isFinal: false,
    } as const;
    const clientPositions = positions[process] ?? new Map<string, number>();
    const kind = below(4);
    if (kind === 0) {
      const message = `m${count}`;
      if (happens) log.push(message);
      const offset = outcome === 'ok' ? log.length - 1 : undefined;
      operations.push({ ...base, f: 'send', key, message, offset });
    } else if (kind === 1) {
      const from = clientPositions.get(key) ?? (committed.get(key) ?? -1) + 1;
      const end = Math.min(log.length, from + 1 + below(5));
      const polled = log.slice(from, end).map((message, it) => ({ offset: from + it, message }));
      if (outcome === 'ok') clientPositions.set(key, Math.max(from, end));
      const isShown = outcome === 'ok' && polled.length > 0;
      const messages = new Map(isShown ? [[key, polled]] : []);
      operations.push({ ...base, f: 'poll', asked: new Map([[key, from]]), messages });
    } else if (kind === 2) {
      const offset = (clientPositions.get(key) ?? 0) - 1;
      if (offset < 0) continue;
      if (happens) committed.set(key, Math.max(offset, committed.get(key) ?? -1));
      operations.push({ ...base, f: 'commit', offsets: new Map([[key, offset]]) });
    } else {
      const offset = outcome === 'ok' ? committed.get(key) : undefined;
      const offsets = new Map(offset === undefined ? [] : [[key, offset]]);
      operations.push({ ...base, f: 'list', keys: [key], offsets });
    }
  }
  return operations;
}

test('checkKafka accepts random valid histories under the strictest rules', () => {
  for (let seed = 0; seed < 500; seed++) {
    const result = checkKafka(simulateHistory(seed), { linearizable: true, contiguous: true });
    assert.deepEqual(result.anomalies, [], `seed ${seed}\n${reasonsOfKafka(result).join('\n')}`);
  }
});

test('checkKafka detects a message removed from a poll, or an incremented offset', () => {
  let mutatedCount = 0;
  for (let seed = 0; seed < 500; seed++) {
    const random = seeded(seed + 1000);
    const operations = simulateHistory(seed);
    const polls = operations.flatMap((it, at) =>
      it.f === 'poll' && [...it.messages.values()].some((polled) => polled.length > 1) ? [at] : [],
    );
    const pollIndex = polls[Math.floor(random() * polls.length)];
    if (pollIndex === undefined) continue;
    mutatedCount++;
    const isHigher = random() < 0.5;
    const changed = operations.map((it, at): KafkaOperation => {
      if (at !== pollIndex || it.f !== 'poll') return it;
      const messages = Array.from(it.messages, ([key, polled]): [string, readonly Placed[]] => [
        key,
        isHigher ? polled.map((p) => ({ ...p, offset: p.offset + 1 })) : polled.slice(1),
      ]);
      return { ...it, messages: new Map(messages) };
    });
    const { verdict } = checkKafka(changed, { contiguous: true });
    assert.equal(verdict, 'invalid', `seed ${seed}`);
  }
  assert.ok(mutatedCount > 400);
});
