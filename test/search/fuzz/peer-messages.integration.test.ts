/** Fuzzes the validating parser for messages between replicas. */

import assert from 'node:assert/strict';
import { parseJson } from '../../../src/machine/json.ts';
import { asNodeId, parseMessage } from '../../../src/raft/index.ts';
import { FieldFault, type Fields } from '../../../src/raft/parsing/fields.ts';
import {
  type PeerMessage,
  type PeerMessageKind,
  parsePeerMessage,
} from '../../../src/replica/index.ts';
import { linKvWireFormat } from '../../maelstrom/lin-kv-formats.ts';
import { peerMessageFields } from '../../replica/message-fields.ts';
import { withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateAnywhere } from './mutators.ts';
import { type GeneratedMessage, randomPeerMessage } from './peer-grammar.ts';

type Message = PeerMessage<unknown, unknown>;

function parse(kind: PeerMessageKind, fields: Fields): Message {
  return parsePeerMessage<unknown, unknown>('n2', 'n1', { ...fields, type: kind }, linKvWireFormat);
}

/** Returns a message's fields after a round trip through serialization. */
function roundTrip(message: Message): Fields {
  return parseJson(JSON.stringify(peerMessageFields(message))) as Fields;
}

function messageOf({ kind, fields }: GeneratedMessage): Message {
  return { kind, from: asNodeId('n2'), to: asNodeId('n1'), ...revived(fields) } as Message;
}

/** Converts byte arrays back to Buffers, because cloning the input loses that type. */
function revived(fields: GeneratedMessage['fields']): object {
  const { data } = fields;
  return data instanceof Uint8Array ? { ...fields, data: Buffer.from(data) } : fields;
}

fuzz<GeneratedMessage>({
  name: 'every valid peer message round-trips through serialization',
  file: import.meta.url,
  seeds: 500,
  generate: (random) => randomPeerMessage(random, 3),
  check(generated) {
    const message = messageOf(generated);
    assert.deepEqual(
      parse(generated.kind, roundTrip(message)),
      message,
      'the message must round-trip',
    );
  },
});

interface MutatedMessage {
  readonly kind: PeerMessageKind;
  readonly fields: unknown;
}

fuzz<MutatedMessage>({
  name: 'a mutated peer message is either rejected or valid',
  file: import.meta.url,
  seeds: 1500,
  generate(random) {
    const generated = randomPeerMessage(random, 3);
    let fields: unknown = roundTrip(messageOf(generated));
    do fields = mutateAnywhere(random, fields);
    while (withProbability(random, 0.3));
    return { kind: generated.kind, fields };
  },
  check({ kind, fields }) {
    if (typeof fields !== 'object' || fields === null) return;
    // Values that JSON cannot encode never arrive, but must not break the core's parser either.
    const input = JSON.parse(JSON.stringify(fields)) as Fields;
    let message: Message;
    try {
      message = parse(kind, input);
    } catch (error) {
      // Outside an entry, an invalid command causes a TypeError in the state machine's parser.
      const isDocumented = error instanceof FieldFault || kind === 'forwardRequest';
      const isFromStateMachine = kind === 'forwardResponse' && error instanceof TypeError;
      assert.ok(isDocumented || isFromStateMachine, `unexpected error: ${String(error)}`);
      return;
    } finally {
      assertCoreParserDoesNotThrow(kind, fields as Fields);
    }
    checkInvariants(message);
    assertSubset(roundTrip(message), input, message.kind);
    assert.deepEqual(
      parse(kind, roundTrip(message)),
      message,
      'an accepted message must round-trip',
    );
  },
});

/** The core's parser must report errors through its return value, never by throwing. */
function assertCoreParserDoesNotThrow(kind: PeerMessageKind, fields: Fields): void {
  if (kind === 'forwardRequest' || kind === 'forwardQuestion' || kind === 'forwardResponse') return;
  parseMessage(kind, asNodeId('n2'), asNodeId('n1'), fields, {
    parseCommand: linKvWireFormat.parseCommand,
    parseSnapshotData: () => new Uint8Array(),
  });
}

/** Asserts that every parsed field comes from the input. Extra input fields are allowed. */
function assertSubset(parsed: unknown, input: unknown, fieldName: string): void {
  if (typeof parsed !== 'object' || parsed === null) {
    return assert.deepEqual(parsed, input, `parsed field differs from the input: ${fieldName}`);
  }
  const isCommand = 'command' in parsed;
  for (const [name, part] of Object.entries(parsed)) {
    // The size of a log entry without a command is fixed, so it need not match the input.
    if (name === 'bytes' && !isCommand) continue;
    assertSubset(part, (input as { readonly [name: string]: unknown })[name], name);
  }
}

/** Checks the invariants of a message, independently of the parser. */
function checkInvariants(message: Message): void {
  walk(message, (name, value) => {
    if (typeof value === 'number' && name !== 'timeoutMs') {
      assert.ok(
        Number.isSafeInteger(value) && value >= 0,
        `${name} must be a non-negative integer`,
      );
    }
    if (['voters', 'outgoing', 'learners'].includes(name)) {
      const list = value as readonly unknown[];
      assert.ok(Array.isArray(list) && list.every((node) => typeof node === 'string' && node));
      assert.equal(new Set(list).size, list.length, 'node IDs must be unique');
      assert.ok(name !== 'voters' || list.length > 0, 'a membership must have a voter');
    }
  });
  if (message.kind === 'appendRequest') {
    const terms = [message.prevTerm, ...message.entries.map(({ term }) => term), message.term];
    assert.deepEqual(
      terms.toSorted((a, b) => a - b),
      terms,
      'terms must not decrease',
    );
    for (const [at, { index }] of message.entries.entries()) {
      assert.equal(index, message.prevIndex + 1 + at, 'entry indices must be consecutive');
    }
  }
  if (message.kind === 'voteRequest' || message.kind === 'preVoteRequest') {
    assert.ok(
      message.lastLogTerm < message.term,
      'lastLogTerm must be below the term of the campaign',
    );
  }
}

/** Visits the fields that the core interprets. Command payloads are opaque to it. */
function walk(value: unknown, visit: (name: string, value: unknown) => void): void {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
  for (const [name, part] of Object.entries(value)) {
    const isFromStateMachine = 'kind' in value && value.kind === 'done' && name === 'result';
    if (['command', 'query'].includes(name) || isFromStateMachine) continue;
    visit(name, part);
    walk(part, visit);
  }
}
