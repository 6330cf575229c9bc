/** `OperationRecord` checks the client history of any state machine against the order of the log. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogEntry } from '../../../../src/lab/check/invariants/node-tracker.ts';
import type { NumberedCommand } from '../../../../src/lab/model/workload/numbered-operation.ts';
import { effectiveCommands } from '../../../../src/lab/simulate/raft/effective-commands.ts';
import { OperationRecord } from '../../../../src/lab/simulate/raft/operation-record.ts';
import type { SessionCommand } from '../../../../src/machine/session-command.ts';
import { defaultSessionLimits } from '../../../../src/machine/sessions.ts';
import { asLogIndex, asTerm } from '../../../../src/raft/index.ts';
import type { Outcome } from '../../../../src/replica/index.ts';

class Sum {
  #total = 0;

  apply(command: number): number {
    this.#total += command;
    return this.#total;
  }

  query(): number {
    return this.#total;
  }

  snapshot(): number {
    return this.#total;
  }

  restore(snapshot: number): void {
    this.#total = snapshot;
  }
}

type HistoryEvent =
  | { readonly ask: number; readonly add: number }
  | { readonly ask: number }
  | { readonly answer: number; readonly result: number; readonly index: number }
  | { readonly refuse: number };

function addition(
  operation: number,
  sequence: number,
  firstOpen = 1,
  session = 1,
): SessionCommand<NumberedCommand<number>> {
  const command = { operation, command: operation };
  return { kind: 'command', session, sequence, firstOpen, command };
}

type Entry = number | SessionCommand<NumberedCommand<number>>;

/**
 * @param log the log entries. A number n is shorthand for operation n, a command that adds n
 */
function check(log: readonly Entry[], events: readonly HistoryEvent[]): string {
  const record = new OperationRecord<number, null, number>(() => new Sum());
  const invoked = new Map<number, Parameters<typeof record.invoke>[2]>();
  for (const event of events) {
    if ('ask' in event) {
      const operation =
        'add' in event
          ? ({ kind: 'command', command: event.add } as const)
          : ({ kind: 'query', query: null } as const);
      const numbered = { number: event.ask, operation };
      invoked.set(event.ask, numbered);
      record.invoke(0, 0, numbered);
      continue;
    }
    const number = 'answer' in event ? event.answer : event.refuse;
    const numbered = invoked.get(number);
    assert.ok(numbered !== undefined);
    const outcome: Outcome<number> =
      'answer' in event
        ? { kind: 'done', result: event.result, index: asLogIndex(event.index) }
        : { kind: 'refused', reason: 'noLeader' };
    record.complete(0, 0, numbered, { type: 'answer' in event ? 'ok' : 'fail', outcome });
  }
  // Open the session at index 0, so that the commands start at index 1.
  const openSessionEntry: LogEntry = {
    kind: 'command',
    index: asLogIndex(0),
    term: asTerm(1),
    command: { kind: 'openSession', owner: { node: 'n1', life: 1 } },
    bytes: 1,
  };
  const entries = log.map((entry, at): LogEntry => {
    const command = typeof entry === 'number' ? addition(entry, at + 1) : entry;
    return { kind: 'command', index: asLogIndex(at + 1), term: asTerm(1), command, bytes: 1 };
  });
  const limits = { ...defaultSessionLimits, resultWeight: 100 };
  const committed = [openSessionEntry, ...entries];
  const checked = record.check(
    effectiveCommands<NumberedCommand<number>>(committed, limits),
    committed.length,
  );
  return checked.verdict === 'valid' ? 'valid' : checked.rule;
}

const linearizable = 'what clients saw is linearizable';

test('the history check compares each result with the state machine at that log index', () => {
  const events = [
    { ask: 1, add: 1 },
    { ask: 2, add: 2 },
    { answer: 2, result: 3, index: 2 },
    { answer: 1, result: 1, index: 1 },
  ];
  assert.equal(check([1, 2], events), 'valid');
  assert.equal(check([2, 1], events), 'an acknowledged command is committed');
  const wrong = [...events.slice(0, 3), { answer: 1, result: 2, index: 1 }];
  assert.equal(check([1, 2], wrong), 'results match those of the state machine');
});

test('the history check rejects a command that takes effect twice', () => {
  assert.equal(check([1, 1], [{ ask: 1, add: 1 }]), 'a command takes effect once');
});

test('the history check counts a retried command once, even if its response names the log index of the retry', () => {
  const log = [addition(1, 1), addition(2, 2), addition(1, 1)];
  const ask = [
    { ask: 1, add: 1 },
    { ask: 2, add: 2 },
    { answer: 2, result: 3, index: 2 },
  ];
  assert.equal(check(log, [...ask, { answer: 1, result: 1, index: 3 }]), 'valid');
  assert.equal(
    check(log, [...ask, { answer: 1, result: 4, index: 3 }]),
    'results match those of the state machine',
  );
});

test('the history check treats a log entry with an unknown session or an outdated sequence number as having no effect', () => {
  const rejected = [{ ask: 1, add: 1 }, { refuse: 1 }];
  assert.equal(check([addition(1, 1, 1, 9)], rejected), 'valid');
  assert.equal(
    check([addition(2, 2, 2), addition(1, 1)], [...rejected, { ask: 2, add: 2 }]),
    'valid',
  );
});

test('the history check requires that acknowledged commands are in the log, and rejected commands are not', () => {
  const ask = { ask: 1, add: 1 };
  assert.equal(
    check([], [ask, { answer: 1, result: 1, index: 1 }]),
    'an acknowledged command is committed',
  );
  assert.equal(check([1], [ask, { refuse: 1 }]), 'what was refused never takes effect');
  assert.equal(check([], [ask, { refuse: 1 }]), 'valid');
});

test('the history check accepts an unanswered command whether or not it takes effect', () => {
  assert.equal(check([1], [{ ask: 1, add: 1 }]), 'valid');
  assert.equal(check([], [{ ask: 1, add: 1 }]), 'valid');
});

test('the history check rejects a log order that contradicts real-time order', () => {
  const events = [
    { ask: 1, add: 1 },
    { answer: 1, result: 3, index: 2 },
    { ask: 2, add: 2 },
    { answer: 2, result: 2, index: 1 },
  ];
  assert.equal(check([2, 1], events), linearizable);
});

test('the history check requires a query to see all commands acknowledged before it', () => {
  const events = (seen: number) => [
    { ask: 1, add: 1 },
    { answer: 1, result: 1, index: 1 },
    { ask: 7 },
    { answer: 7, result: seen, index: 1 },
  ];
  assert.equal(check([1], events(1)), 'valid');
  assert.equal(check([1], events(0)), linearizable);
});

test('the history check lets a query see concurrent commands, but not later ones', () => {
  const concurrent = [{ ask: 7 }, { ask: 1, add: 1 }, { answer: 7, result: 1, index: 1 }];
  assert.equal(check([1], concurrent), 'valid');
  const later = [{ ask: 7 }, { answer: 7, result: 1, index: 1 }, { ask: 1, add: 1 }];
  assert.equal(check([1], later), linearizable);
});

test('the history check requires monotonic reads', () => {
  const events = (first: number, second: number) => [
    { ask: 1, add: 1 },
    { ask: 7 },
    { answer: 7, result: first, index: 1 },
    { ask: 8 },
    { answer: 8, result: second, index: 1 },
  ];
  assert.equal(check([1], events(0, 1)), 'valid');
  assert.equal(check([1], events(1, 0)), linearizable);
});

test('the history check rejects a query that sees a pending command but misses an acknowledged one', () => {
  // The query sees only the first command, although the second was already acknowledged at index 2.
  const events = [
    { ask: 1, add: 1 },
    { ask: 2, add: 2 },
    { answer: 2, result: 3, index: 2 },
    { ask: 7 },
    { answer: 7, result: 1, index: 1 },
  ];
  assert.equal(check([1, 2], events), linearizable);
});
