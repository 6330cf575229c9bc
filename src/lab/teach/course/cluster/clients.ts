/** Simulates clients that each send one request and never time out, and checks their history for linearizability. */

import type { Json } from '../../../../machine/json.ts';
import { isDefiniteCode } from '../../../../maelstrom/errors.ts';
import {
  checkHistory,
  type EventValue,
  type HistoryEvent,
  minimize,
  type Operation,
  observationOf,
  Pairing,
  type Value,
  whyNot,
} from '../../../check/checker/index.ts';
import {
  type Journal,
  type RecordedMessage,
  ViolationWithEvidence,
} from '../../../check/wire/journal.ts';
import { formatCommand, isOfType, requestOf } from '../../../check/wire/message-accessors.ts';
import { rules } from '../../../check/wire/rules.ts';
import type { Message } from '../../../check/wire/violation.ts';
import { RuleViolation } from '../../../check/wire/violation.ts';
import { textOf } from '../../../check/workloads/value-text.ts';
import type { Command } from './plan.ts';

export interface Call {
  /** The client's number: 3 for the client `c3`. */
  readonly client: number;
  readonly command: Command;
  readonly request: RecordedMessage;
  response: RecordedMessage | null;
}

type Event = Pick<HistoryEvent, 'type'> & Partial<HistoryEvent>;

export class Clients {
  readonly #journal: Journal;
  readonly #events: HistoryEvent[] = [];
  readonly #calls = new Map<string, Call>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  get count(): number {
    return this.#calls.size;
  }

  createRequest(nowMs: number, node: string, command: Command): Call {
    const client = this.#calls.size + 1;
    // As in Maelstrom, `msg_id` is numbered per client, so each client's only request has ID 1.
    const message = { src: `c${client}`, dest: node, body: { ...command, msg_id: 1 } };
    const call: Call = {
      client,
      command,
      request: this.#journal.recordMessage(nowMs, message),
      response: null,
    };
    this.#calls.set(message.src, call);
    this.#record(call, { type: 'invoke' });
    return call;
  }

  /** @throws ViolationWithEvidence if the message is not a valid response to the client's request */
  recordResponse(line: RecordedMessage): void {
    const { src, dest, body } = line.message;
    const call = this.#calls.get(dest);
    line.arrivesMs = line.atMs;
    if (call === undefined) {
      const actual = `${src} sent ${body.type} to ${dest}, which sent no request`;
      throw new ViolationWithEvidence(
        new RuleViolation(rules.answer, 'replies only to clients that sent a request', actual),
        [line],
      );
    }
    // A client reads only the first answer.
    if (call.response !== null) return;
    const type = `${call.command.type}_ok`;
    if (body['in_reply_to'] !== 1 || ![type, 'error'].includes(body.type)) {
      const expected = `${type} or error for ${dest}, with in_reply_to 1`;
      const actual = `${src} sent ${body.type} with in_reply_to ${Number(body['in_reply_to'])}`;
      throw new ViolationWithEvidence(new RuleViolation(rules.answer, expected, actual), [
        ...this.#messagesOf(call),
        line,
      ]);
    }
    call.response = line;
    this.#record(call, completionOf(body));
  }

  /** @throws ViolationWithEvidence when the answers so far are not linearizable */
  checkLinearizability(): void {
    if (this.count === 0) return;
    const pairing = new Pairing();
    for (const event of this.#events) pairing.add(event);
    const { keys } = checkHistory(pairing.finish());
    const key = keys.find((it) => it.verdict === 'invalid');
    if (key === undefined) return;
    const { operation, possible, refused } = key.counterexample;
    const { history } = minimize(key.history, key.counterexample);
    const expected = `answers for key ${history.key} that a single copy of the store could have given`;
    const actual = `the answer to the ${operation.f} of c${operation.process} is inconsistent with every order of the requests. ${whyNot(operation, possible)}`;
    const callsOf = (operations: readonly Operation[]): Call[] =>
      operations.flatMap(({ process }) => this.#calls.get(`c${process}`) ?? []);
    const seen = operation.f === 'read' && operation.outcome === 'ok' ? [operation.value] : [];
    const held = possible.flatMap((it) => (it.kind === 'absent' ? [] : [it.value]));
    const named = [...callsOf([operation]), ...this.#writersOf([...seen, ...held], history.key)];
    const involved = [...named, ...callsOf([...refused, ...history.operations.toReversed()])];
    const evidence = [
      ...callsOf([operation]).flatMap(({ response: recordResponse }) => recordResponse ?? []),
      ...named.map(({ request }) => request),
      ...involved.flatMap((call) => this.#messagesOf(call)),
      ...this.#journal
        .messages((it) => isOfType(it, 'InstallSnapshot') && it.arrivesMs !== null)
        .slice(-1),
    ];
    throw new ViolationWithEvidence(
      new RuleViolation(rules.linearizable, expected, actual),
      evidence,
    );
  }

  /** Finds the last request that wrote each value, preferring writes to `key`. */
  #writersOf(values: readonly Value[], key: Value | undefined): Call[] {
    return values.flatMap((value) => {
      const writers = [...this.#calls.values()].filter(({ command }) => {
        if (command.type === 'read') return false;
        return textOf(command.type === 'write' ? command.value : command.to) === value;
      });
      return writers.findLast((it) => textOf(it.command.key) === key) ?? writers.slice(-1);
    });
  }

  #record({ client, command }: Call, event: Event): void {
    this.#events.push({
      line: this.#events.length + 1,
      index: undefined,
      timeNs: undefined,
      process: client,
      f: command.type,
      key: textOf(command.key),
      value: valueIn(command),
      observation: undefined,
      ...event,
    });
  }

  /**
   * Returns the messages involved in a client operation: the request, the first AppendEntries that replicates its
   * command (except for reads), and the reply.
   */
  #messagesOf({ command, request, response: recordResponse }: Call): RecordedMessage[] {
    const text = formatCommand(command);
    const carries = (line: RecordedMessage): boolean =>
      isOfType(line, 'AppendEntries') &&
      requestOf(line).entries.some((it) => formatCommand(it.command) === text);
    const replication = command.type === 'read' ? [] : this.#journal.messages(carries).slice(0, 1);
    return [request, ...replication, ...(recordResponse === null ? [] : [recordResponse])];
  }
}

/** Encodes a value as text, so that null differs from a missing value. */
const toEventValue = (value: Json): EventValue => ({ value: textOf(value), pair: undefined });

function valueIn(command: Command): EventValue | undefined {
  if (command.type !== 'cas')
    return command.type === 'write' ? toEventValue(command.value) : undefined;
  const { from, to } = command;
  return { value: textOf([from, to]), pair: [textOf(from), textOf(to)] };
}

function completionOf(body: Message['body']): Event {
  if (body.type === 'read_ok') return { type: 'ok', value: toEventValue(body['value'] as Json) };
  if (body.type !== 'error') return { type: 'ok' };
  const code = Number(body['code']);
  return { type: isDefiniteCode(code) ? 'fail' : 'info', observation: observationOf(code) };
}
