/** Validates a node's output against the wire format in docs/learn/course/wire.md. */

import { closestName } from '../../../common/options.ts';
import { isJsonObject, type Json } from '../../../machine/json.ts';
import type { Message, Rule } from './violation.ts';
import { excerpt, type JsonObject, parseLine, violationInLine } from './wire-line.ts';
import { addresses, indexFromOne, inReplyTo, messageFormat } from './wire-rules.ts';

/** The JSON types of fields. An `index` field must not be negative, and a `self` field must name the sender. */
const kinds = {
  integer: 'an integer',
  index: 'an integer',
  boolean: 'true or false',
  string: 'a string',
  self: 'a string',
  object: 'an object',
  entries: 'a list',
  command: "a client's request as an object, or null",
  any: 'any value',
} as const;

type Fields = { readonly [name: string]: keyof typeof kinds };

interface MessageSchema {
  readonly to: 'node' | 'client' | 'node or client' | 'grader' | 'disk';
  readonly fields: Fields;
  /** Fields that may be missing or null. */
  readonly optional?: Fields;
  /** Set for responses, which need `in_reply_to`. `closed` means that Maelstrom rejects additional fields. */
  readonly response?: 'open' | 'closed';
}

const commands: ReadonlyMap<string, Fields> = new Map<string, Fields>([
  ['read', { key: 'any' }],
  ['write', { key: 'any', value: 'any' }],
  ['cas', { key: 'any', from: 'any', to: 'any' }],
]);

const voteRequest: MessageSchema = {
  to: 'node',
  fields: { term: 'index', candidateId: 'self', lastLogIndex: 'index', lastLogTerm: 'index' },
};

const voteResult: MessageSchema = {
  to: 'node',
  fields: { term: 'index', voteGranted: 'boolean' },
  response: 'open',
};

/** The schema of each message type that a node may send. */
export const schemas: ReadonlyMap<string, MessageSchema> = new Map<string, MessageSchema>([
  ['init_ok', { to: 'client', fields: {}, response: 'closed' }],
  ['sync_ok', { to: 'grader', fields: {}, response: 'open' }],
  ['save', { to: 'disk', fields: { state: 'object' } }],
  ['RequestVote', voteRequest],
  ['RequestVoteResult', voteResult],
  [
    'AppendEntries',
    {
      to: 'node',
      fields: {
        term: 'index',
        leaderId: 'self',
        prevLogIndex: 'index',
        prevLogTerm: 'index',
        entries: 'entries',
        leaderCommit: 'index',
      },
    },
  ],
  [
    'AppendEntriesResult',
    {
      to: 'node',
      fields: { term: 'index', success: 'boolean' },
      optional: { matchIndex: 'integer', conflictTerm: 'integer', conflictIndex: 'integer' },
      response: 'open',
    },
  ],
  ...[...commands].map(([type, fields]) => [type, { to: 'node', fields }] as const),
  ['read_ok', { to: 'node or client', fields: { value: 'any' }, response: 'closed' }],
  ['write_ok', { to: 'node or client', fields: {}, response: 'closed' }],
  ['cas_ok', { to: 'node or client', fields: {}, response: 'closed' }],
  ['error', { to: 'node or client', fields: { code: 'integer' }, response: 'open' }],
  ['PreVote', voteRequest],
  ['PreVoteResult', voteResult],
  [
    'InstallSnapshot',
    {
      to: 'node',
      fields: {
        term: 'index',
        leaderId: 'self',
        lastIncludedIndex: 'index',
        lastIncludedTerm: 'index',
        offset: 'index',
        data: 'any',
        done: 'boolean',
      },
    },
  ],
  ['InstallSnapshotResult', { to: 'node', fields: { term: 'index' }, response: 'open' }],
]);

const envelope: Fields = { src: 'string', dest: 'string', body: 'object' };

/** Returns the request type for a response type, such as `RequestVote` for `RequestVoteResult`. */
const requestOf = (type: string): string => type.replace(/(Result|_ok)$/, '');

const isClient = (name: string): boolean => /^c\d+$/.test(name);

const show = (value: Json | undefined): string => excerpt(JSON.stringify(value ?? null), 60);

/** Validates the output of one process. It tracks the input too, because that determines which output is valid. */
export class WireValidator {
  #id = '';
  #nodes: readonly unknown[] = [];
  /**
   * Whether this is a single-node cluster without saved state. If so, every reply must match a request that this
   * process received.
   */
  #isAlone = false;
  /** The `msg_id`s of the requests so far, by sender. Null stands for a request without one. */
  readonly #requestIds = new Map<string, Set<unknown>>();
  #line = '';

  /** Records a message delivered to the node. */
  recordInput({ src, body }: Message): void {
    if (body.type === 'init') {
      this.#id = String(body['node_id']);
      this.#nodes = Array.isArray(body['node_ids']) ? body['node_ids'] : [];
      this.#isAlone = this.#nodes.length === 1 && Object.keys(body['saved'] ?? {}).length === 0;
    }
    if (schemas.get(body.type)?.response !== undefined) return;
    this.#requestIds.set(src, (this.#requestIds.get(src) ?? new Set()).add(body['msg_id'] ?? null));
  }

  /**
   * Reads a line that the node has written.
   *
   * @throws RuleViolation if the line does not match the wire format
   */
  read(line: string): Message {
    this.#line = line;
    const value = parseLine(line);
    this.#checkFields('the message', value, envelope);
    this.#checkNoExtraFields('the message', value, ['id', ...Object.keys(envelope)]);
    const body = value['body'] as JsonObject;
    this.#checkFields('the body', body, { type: 'string' });
    const message = value as unknown as Message;
    const { type } = message.body;
    const schema = schemas.get(type) ?? this.#failType(type);
    this.#checkAddresses(message, schema);
    this.#checkFields(type, body, schema.fields);
    this.#checkFields(type, body, { msg_id: 'integer', ...schema.optional }, true);
    if (schema.response !== undefined) this.#checkResponse(message, body, schema);
    return message;
  }

  #fail(rule: Rule, expected: string, actual: string): never {
    throw violationInLine(this.#line, rule, expected, actual);
  }

  #failType(type: string): never {
    const types = [...schemas.keys()];
    const plain = type.slice(0, 100).replace(/_?(res|resp|response|reply|ok)$/i, 'Result');
    const suggestion = closestName(type.slice(0, 100), types) ?? closestName(plain, types);
    const expected =
      suggestion === null ? `one of the types ${types.join(', ')}` : `the type "${suggestion}"`;
    return this.#fail(messageFormat, expected, `the type ${show(type)}`);
  }

  #checkAddresses({ src, dest, body: { type } }: Message, { to }: MessageSchema): void {
    // A node may forward a request with its original `src`.
    if (src !== this.#id && !(commands.has(type) && (isClient(src) || this.#nodes.includes(src)))) {
      this.#fail(addresses, `"src": "${this.#id}", the node_id of init`, `"src": ${show(src)}`);
    }
    const kind = this.#nodes.includes(dest) ? 'node' : isClient(dest) ? 'client' : null;
    if (kind === null ? dest === to && !/node|client/.test(to) : to.includes(kind)) return;
    const expectedDest = to
      .replace(/grader|disk/, '"$&"')
      .replace('node', `one of ${this.#nodes.join(', ')}`)
      .replace('client', 'the client that sent the request');
    const why = dest === 'clock' ? '; a tick gets no answer' : '';
    this.#fail(addresses, `${type} goes to ${expectedDest}`, `"dest": ${show(dest)}${why}`);
  }

  #checkResponse({ dest, body: { type } }: Message, body: JsonObject, schema: MessageSchema): void {
    const requestIds = this.#requestIds.get(dest);
    const isToNode = this.#nodes.includes(dest);
    if (isToNode && requestIds?.has(null) === true) return;
    if ((body['in_reply_to'] ?? null) === null) {
      const expected = `"in_reply_to" in ${type}, with the msg_id of the request`;
      this.#fail(inReplyTo, expected, describeMissing(body, 'in_reply_to'));
    }
    this.#checkFields(type, body, { in_reply_to: 'integer' });
    // A node may reply to a client request that it knows only from the log, for example after a restart.
    const mustMatchRequest =
      schema.to !== 'grader' && (schema.to !== 'node or client' || this.#isAlone);
    if (mustMatchRequest && requestIds?.has(body['in_reply_to']) !== true) {
      const actual = `${excerpt(dest)} has sent no request with the msg_id ${body['in_reply_to']}`;
      this.#fail(
        inReplyTo,
        `src and msg_id of the ${requestOf(type)} as dest and in_reply_to`,
        actual,
      );
    }
    if (isToNode || schema.response !== 'closed') return;
    this.#checkNoExtraFields(type, body, [
      'type',
      'in_reply_to',
      'msg_id',
      ...Object.keys(schema.fields),
    ]);
    if (body['msg_id'] === null) this.#checkFields(type, body, { msg_id: 'integer' });
  }

  #checkNoExtraFields(owner: string, object: JsonObject, names: readonly string[]): void {
    const extraField = Object.keys(object).find((name) => !names.includes(name));
    if (extraField === undefined) return;
    const expected = `only ${names.join(', ')} in ${owner}, because Maelstrom refuses other fields there`;
    this.#fail(messageFormat, expected, `the field ${show(extraField)}`);
  }

  #checkFields(owner: string, object: JsonObject, fields: Fields, isOptional = false): void {
    for (const [name, kind] of Object.entries(fields)) {
      const value = object[name];
      if (isOptional && (value ?? null) === null) continue;
      if (value === undefined) {
        this.#fail(
          messageFormat,
          `"${name}" in ${owner}: ${kinds[kind]}`,
          describeMissing(object, name),
        );
      }
      if (!isOfKind(value, kind)) {
        this.#fail(
          messageFormat,
          `"${name}" of ${owner} is ${kinds[kind]}`,
          describeWrongType(value, kind),
        );
      }
      if (kind === 'index' && Number(value) < 0) {
        this.#fail(indexFromOne, `"${name}" of ${owner} is 0 or more`, `"${name}": ${value}`);
      } else if (kind === 'self' && value !== this.#id) {
        this.#fail(addresses, `"${name}": "${this.#id}", the sender`, `"${name}": ${show(value)}`);
      } else if (kind === 'entries' && Array.isArray(value)) {
        for (const entry of value) this.#checkEntry(entry);
      }
    }
  }

  #checkEntry(entry: Json): void {
    if (!isJsonObject(entry)) {
      this.#fail(messageFormat, 'each entry is an object with term and command', show(entry));
    }
    this.#checkFields('an entry', entry, { term: 'index', command: 'command' });
    const command = entry['command'] ?? null;
    if (!isJsonObject(command)) return;
    const fields = commands.get(command['type'] as string);
    if (fields === undefined) {
      const expected = 'a command with the "type" read, write or cas, or null for a no-op';
      this.#fail(messageFormat, expected, `the command ${show(command)}`);
    }
    this.#checkFields(`the command ${command['type']}`, command, fields);
  }
}

function isOfKind(value: Json, kind: keyof typeof kinds): boolean {
  switch (kind) {
    case 'integer':
    case 'index':
      return Number.isSafeInteger(value);
    case 'boolean':
      return typeof value === 'boolean';
    case 'string':
    case 'self':
      return typeof value === 'string';
    case 'object':
      return isJsonObject(value);
    case 'entries':
      return Array.isArray(value);
    case 'command':
      return value === null || isJsonObject(value);
    case 'any':
      return true;
  }
}

/** Common wrong names for each field, in lower case and without underscores. */
const synonyms: { readonly [name: string]: RegExp } = {
  src: /^(source|from|sender)$/,
  dest: /^(dst|destination|to)$/,
  term: /^currentterm$/,
  voteGranted: /^(granted|vote)$/,
  success: /^ok$/,
  command: /^(cmd|op|operation)$/,
  leaderCommit: /^(leader)?commit(index)?$/,
  in_reply_to: /^replyto$/,
};

/** Describes a missing field, and suggests a rename if the object has a similar one. */
function describeMissing(object: JsonObject, name: string): string {
  const known = [...schemas.values()].flatMap(({ fields }) => Object.keys(fields));
  const instead = Object.keys(object).find((other) => {
    if (other.length > 100 || other === name || known.includes(other)) return false;
    const plain = other.toLowerCase().replaceAll('_', '');
    return closestName(other, [name]) !== null || synonyms[name]?.test(plain) === true;
  });
  if (instead !== undefined) return `${show(instead)}; rename it to "${name}"`;
  if (name in envelope || name === 'type' || name === 'in_reply_to') return `no "${name}"`;
  return `no "${name}"; it must also be there when it is false, 0, empty or null`;
}

/** Describes a value of the wrong type, with advice for common causes. */
function describeWrongType(value: Json, kind: keyof typeof kinds): string {
  if (value === null && kind === 'entries') {
    return 'null; an empty list is [], but Go writes a nil slice as null';
  }
  if (typeof value === 'string') return `the string ${show(value)}; write it without quotes`;
  if (Number.isInteger(value) && kinds[kind] === kinds.integer) {
    return `${value}, which not every JSON library reads exactly; stay below 2^53`;
  }
  return show(value);
}
