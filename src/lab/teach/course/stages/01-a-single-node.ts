/** Stage 1: tests the state machine in a single-node cluster. */

import type { Stage } from '../stage.ts';
import type { Fixture } from './fixture/fixture.ts';
import { expectResult, expectResults } from './fixture/followers.ts';
import type { Body } from './fixture/messages.ts';
import { stageOf } from './fixture/stage-of.ts';
import { cas, formatBody, read, resultOf, write } from './fixture/store.ts';
import { maxElectionWaitMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

const commands = [
  [read(1), cas(1, 0, 2), read(1)],
  [write(1, 3), read(1), write(1, 4), read(1)],
  [cas(1, 4, 5), read(1), cas(1, 4, 6), read(1)],
  [write(2, 7), read(1), read(2)],
  [write(0, 0), read(0), cas(0, 1, 2), cas(0, 0, 1), read(0)],
  [write('name', ''), read('name'), cas('name', '', 'Ada'), read('name')],
  [read('1'), read('age'), cas('name', 'Bob', 'Eve'), cas(1, '5', 6), read(1)],
  [write(3, [1, 2]), cas(3, [1, 3], 4), cas(3, [1, 2], false), read(3)],
  [cas(4, null, 1), write(4, null), read(4)],
  [write(5, true), cas(5, 1, 2), write([5], 6), read([5]), read(5)],
  [write(true, 0), read('true'), read('[5]'), cas(true, false, 1), cas(true, 0, null), read(true)],
  [write(-1, 2.5), cas(-1, 2, 3), cas(-1, 2.5, 'é "\n'), read(-1), read('constructor')],
  [
    write({ a: 1 }, { b: [] }),
    read({ a: 2 }),
    cas({ a: 1 }, { c: [] }, 1),
    cas({ a: 1 }, { b: [] }, 2),
  ],
  [write(6, [[1], 2]), cas(6, [[1]], 0), cas(6, [[1], 2, 3], 0), cas(6, [[3], 2], 0)],
  [cas(6, [[1], 2], []), read(6), cas(6, {}, 0), cas(6, [], {}), read(6), cas(6, 1, {})],
  [write(2 ** 40, 2 ** 40 + 1), read(2 ** 40), write(null, 1), read('null'), read(null)],
  [write('a', 1), write('a', 1), cas('a', 1, 2), cas('a', 1, 2), read('A'), read('a'), read('a')],
  [read(1), read(1.5), write([1, 2], 'é'), read(['1', '2']), read([1, 2])],
];

/** Sends the commands sequentially, checks each result, and appends each command to `done`. */
async function expectAnswers(
  fixture: Fixture,
  next: readonly Body[],
  done: { command: Body }[],
): Promise<void> {
  for (const command of next) {
    const client = `c${1 + (done.length % 2)}`;
    const answer = formatBody(await expectResult(fixture, command, rules.answerClients, client));
    const result = formatBody(resultOf(command, done));
    if (answer !== result) {
      fixture.checker.fail(
        rules.keyValueStore,
        `${result} for ${formatBody(command)}`,
        `${client} got ${answer}`,
      );
    }
    done.push({ command });
  }
}

async function servesClients(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the only node. Clients send it requests one at a time.');
  await fixture.advance(maxElectionWaitMs);
  const done: { command: Body }[] = [];
  await expectAnswers(fixture, commands.flat(), done);
  for (const id of [0, 2 ** 40 + 1]) {
    await expectResults(fixture, [await fixture.call(read(1), 'c3', id)], rules.answerClients);
  }
  fixture.annotate('A minute passes.');
  await fixture.passLongWait();
  await expectAnswers(fixture, [read(1), read('name')], done);
}

export const singleNode: Stage = stageOf(
  { number: 1, title: 'A single node', page: '01-a-single-node.md', isOptional: false },
  [{ nodes: 1, cases: [servesClients] }],
);
