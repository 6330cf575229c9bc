/** Tests which output lines the wire validator accepts, and how it diagnoses common errors. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { RuleViolation } from '../../../../src/lab/check/wire/violation.ts';
import * as rules from '../../../../src/lab/check/wire/wire-rules.ts';
import { schemas, WireValidator } from '../../../../src/lab/check/wire/wire-validator.ts';
import { anchorOf, sectionsOf } from '../../../docs/guide/markdown.ts';
import { repositoryFile } from '../../../support/process.ts';

const page = readFileSync(repositoryFile('docs/learn/course/wire.md'), 'utf8');

/** Returns a validator for n1, which has received a RequestVote with `msg_id` 5 from n2 and one without from n3. */
function validatorForN1(): WireValidator {
  const validator = new WireValidator();
  const init = { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2', 'n3'] };
  validator.recordInput({ src: 'c0', dest: 'n1', body: init });
  validator.recordInput({ src: 'n2', dest: 'n1', body: { type: 'RequestVote', msg_id: 5 } });
  validator.recordInput({ src: 'n3', dest: 'n1', body: { type: 'RequestVote' } });
  return validator;
}

const line = (body: object, dest = 'n2', src = 'n1'): string => JSON.stringify({ src, dest, body });
const vote = { type: 'RequestVoteResult', in_reply_to: 5, term: 1, voteGranted: true };
const append = {
  type: 'AppendEntries',
  term: 1,
  leaderId: 'n1',
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: [],
  leaderCommit: 0,
};
const withCommand = (command: unknown): string =>
  line({ ...append, entries: [{ term: 1, command }] });

const mistakes: readonly (readonly [line: string, said: RegExp])[] = [
  ['got a message', /debugging text belongs on stderr/],
  [`sending ${line(vote)}`, /text before the message/],
  ['', /an empty line/],
  ['{', /over several lines/],
  ["{'src': 'n1'}", /json\.dumps/],
  ['[object Object]', /JSON\.stringify/],
  [`\uFEFF${line(vote)}`, /byte order mark/],
  [line(vote) + line(vote), /several messages on one line/],
  [JSON.stringify(line(vote)), /encoded twice/],
  [`{"a":${'['.repeat(50_000)}${']'.repeat(50_000)}}`, /nested more than 500 levels deep/],
  [line(vote).replace('dest', 'dst'), /rename it to "dest"/],
  [line({ ...vote, type: 'request_vote_res' }), /the type "RequestVoteResult"/],
  [line({ type: 'constructor' }), /one of the types/],
  [line(vote).replace('voteGranted', 'vote_granted'), /rename it to "voteGranted"/],
  [line(vote).replace('"term"', '"Term"'), /rename it to "term"/],
  [line({ ...vote, voteGranted: undefined }), /also be there when it is false/],
  [line({ ...vote, term: '1' }), /without quotes/],
  [line({ ...append, entries: null }), /nil slice/],
  [line({ ...append, msg_id: 2 ** 60 }), /below 2\^53/],
  [line({ ...append, prevLogIndex: -1 }), /^indexes-begin-at-1/],
  [line({ ...append, leaderId: 'n2' }), /"leaderId": "n1", the sender/],
  [withCommand({ type: 'noop' }), /null for a no-op/],
  [withCommand({ type: 'write', key: 1 }), /"value" in the command write/],
  [line(vote, 'n1', 'n2'), /"src": "n1"/],
  [line(append, 'n9'), /one of n1, n2, n3/],
  [line(append, 'node'), /one of n1, n2, n3/],
  [line({ type: 'error', code: 10 }, 'clock'), /a tick gets no answer/],
  [line({ ...vote, in_reply_to: undefined }), /^in-reply-to/],
  [line({ ...vote, in_reply_to: 6 }), /no request with the msg_id 6/],
  [line({ type: 'write_ok', in_reply_to: 1, term: 0 }, 'c1'), /Maelstrom refuses/],
];

test('the wire validator diagnoses common formatting errors', () => {
  for (const [text, expectedError] of mistakes) {
    const isExpected = (error: unknown): boolean =>
      error instanceof RuleViolation && expectedError.test(error.message);
    assert.throws(() => validatorForN1().read(text), isExpected, `${expectedError}`);
  }
});

test('the wire validator accepts unusual but valid messages', () => {
  for (const text of [
    `${line(vote)}\r`,
    line({ ...vote, in_reply_to: undefined }, 'n3'),
    line({ ...append, msg_id: null, in_reply_to: 0, round: 7 }),
    line({ type: 'write', msg_id: 1, key: 0, value: null }, 'n2', 'c4'),
    withCommand(null),
    withCommand({ type: 'read', key: [], client: 'c1' }),
  ]) {
    assert.deepEqual(validatorForN1().read(text), JSON.parse(text));
  }
});

test('wire.md documents every message type, field and wire rule, and its example is valid', () => {
  for (const [type, { fields, optional }] of schemas) {
    for (const name of [type, ...Object.keys({ ...fields, ...optional })]) {
      assert.ok(page.includes(`\`${name}\``) || page.includes(`# ${name}\n`), name);
    }
  }
  const sections = sectionsOf(page).map(({ title }) => `course/wire.md#${anchorOf(title)}`);
  for (const { guide } of Object.values(rules)) assert.ok(sections.includes(guide), guide);
  const validator = new WireValidator();
  for (const [, direction, text = ''] of page.matchAll(/^([<>]) (.*)/gm)) {
    if (direction === '<') validator.recordInput(JSON.parse(text));
    else validator.read(text);
  }
});
