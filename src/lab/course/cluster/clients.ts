/** The clients of a run, and the verdict on their answers. Each sends one request, and waits for ever. */

import type { Json } from '../../../machine/json.ts';
import { isDefiniteCode } from '../../../maelstrom/errors.ts';
import { checkHistory, minimize, whyNot } from '../../checker/index.ts';
import { asCheckerHistory } from '../../testbed/checker-history.ts';
import type { ClientOperation, Completion } from '../../testbed/client-operation.ts';
import { History } from '../../testbed/history.ts';
import type { Message } from '../program.ts';
import { Mistake } from '../stage.ts';
import { Breach, type Journal, type Line } from './journal.ts';
import type { Command } from './plan.ts';
import { rules } from './rules.ts';
import { showCommand } from './watch.ts';

export interface Call {
  /** The client is named `c` and this number. */
  readonly client: number;
  readonly command: Command;
  readonly request: Line;
  answer: Line | null;
}

export class Clients {
  readonly #journal: Journal;
  readonly #history = new History();
  readonly #calls = new Map<string, Call>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  get count(): number {
    return this.#calls.size;
  }

  ask(nowMs: number, node: string, command: Command): Call {
    const client = this.#calls.size + 1;
    // As in Maelstrom, each client counts its own requests.
    const message = { src: `c${client}`, dest: node, body: { ...command, msg_id: 1 } };
    const call = { client, command, request: this.#journal.line(nowMs, message), answer: null };
    this.#calls.set(message.src, call);
    this.#history.invoke(nowMs, client, operationOf(command));
    return call;
  }

  /** @throws Breach when the line is no answer to the client's request */
  answer(line: Line): void {
    const { src, dest, body } = line.message;
    const call = this.#calls.get(dest);
    line.arrivesMs = line.atMs;
    if (call === undefined) {
      const came = `${src} sent ${body.type} to ${dest}, which has asked nothing`;
      throw new Breach(new Mistake(rules.answer, 'answers only to requests', came), [line]);
    }
    // A client reads only the first answer.
    if (call.answer !== null) return;
    const type = `${call.command.type}_ok`;
    if (body['in_reply_to'] !== 1 || ![type, 'error'].includes(body.type)) {
      const expected = `${type} or error for ${dest}, with in_reply_to 1`;
      const came = `${src} sent ${body.type} with in_reply_to ${Number(body['in_reply_to'])}`;
      throw new Breach(new Mistake(rules.answer, expected, came), [...this.#wayOf(call), line]);
    }
    call.answer = line;
    this.#history.complete(line.atMs, call.client, operationOf(call.command), completionOf(body));
  }

  /** @throws Breach when the answers so far are not linearizable */
  judge(): void {
    if (this.count === 0) return;
    const strictly = { strict: true };
    const { keys } = checkHistory(asCheckerHistory(this.#history.events), strictly);
    const key = keys.find((it) => it.verdict === 'invalid');
    if (key === undefined) return;
    const { operation, possible, refused } = key.counterexample;
    const { history } = minimize(key.history, key.counterexample, strictly);
    const expected = `answers for key ${history.key} that one copy of the store could have given`;
    const came = `the answer to the ${operation.f} of c${operation.process} fits no order of the requests. ${whyNot(operation, possible)}`;
    const involved = [...refused, ...history.operations, operation];
    const evidence = involved.flatMap(({ process }) => {
      const call = this.#calls.get(`c${process}`);
      return call === undefined ? [] : this.#wayOf(call);
    });
    throw new Breach(new Mistake(rules.linearizable, expected, came), evidence);
  }

  /** The request, the first message with its entry if it writes, and the answer. */
  #wayOf({ command, request, answer }: Call): Line[] {
    const text = showCommand(command);
    const carries = ({ message: { body } }: Line): boolean =>
      body.type === 'AppendEntries' &&
      (body['entries'] as { command: unknown }[]).some((it) => showCommand(it.command) === text);
    const spread = command.type === 'read' ? [] : this.#journal.lines(carries).slice(0, 1);
    return [request, ...spread, ...(answer === null ? [] : [answer])];
  }
}

function operationOf(command: Command): ClientOperation {
  const { type: f, key } = command;
  if (command.type === 'cas') return { f, key, value: [command.from, command.to] };
  return { f, key, value: command.type === 'write' ? command.value : null };
}

function completionOf(body: Message['body']): Completion {
  if (body.type === 'read_ok') return { type: 'ok', value: (body['value'] ?? null) as Json };
  if (body.type !== 'error') return { type: 'ok' };
  const code = Number(body['code']);
  return { type: isDefiniteCode(code) ? 'fail' : 'info', error: [code, ''] };
}
