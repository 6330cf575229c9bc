/** Verifies every response that the node sends to a client. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { Checker } from './checker.ts';
import type { LogWatcher } from './log-watcher.ts';
import type { Body } from './messages.ts';
import { classifyResponse, formatBody, indexOf, isCommand, resultOf } from './store.ts';

/** A client request and its progress. */
export interface Call {
  readonly request: Message;
  /** The highest log index that any client had seen acknowledged when this request was sent. */
  readonly acknowledgedIndexAtStart: number;
  /** The messages in which the node has forwarded this request to peers. */
  readonly forwards: Message[];
  /** How many of the messages in `forwards` a simulated leader has handled. */
  servedCount: number;
  /** The simulated leader's response. */
  result: Body | null;
  response: Body | null;
}

export class ClientWatcher {
  /** The highest log index that any node has acknowledged to a client. */
  acknowledgedIndex = 0;
  #calls: Call[] = [];
  readonly #checker: Checker;
  readonly #log: LogWatcher;

  constructor(checker: Checker, log: LogWatcher) {
    this.#checker = checker;
    this.#log = log;
  }

  begin(request: Message): Call {
    const text = formatBody(request.body);
    // Forget earlier rejections of the same command, because this retry may legitimately be committed.
    this.#calls = this.#calls.filter(
      (call) => !isRefused(call) || formatBody(call.request.body) !== text,
    );
    this.#log.commands.set(text, 1);
    const call: Call = {
      request,
      acknowledgedIndexAtStart: this.acknowledgedIndex,
      forwards: [],
      servedCount: 0,
      result: null,
      response: null,
    };
    this.#calls.push(call);
    return call;
  }

  sent(message: Message): void {
    const { dest, body } = message;
    if (isCommand(body)) {
      const calls = this.#calls.filter(
        ({ request }) => formatBody(request.body) === formatBody(body),
      );
      if (calls.length === 0) {
        this.#checker.failIfEnforced(
          rules.forwardToLeader,
          'only commands that a client has sent',
          `the node forwarded ${formatBody(body)}`,
        );
      }
      calls.at(-1)?.forwards.push(message);
    } else if (/^(read_ok|write_ok|cas_ok|error)$/.test(body.type)) {
      const call = this.#calls.find(
        ({ request }) => request.src === dest && request.body['msg_id'] === body['in_reply_to'],
      );
      if (call !== undefined) this.#checkResponse(call, body);
      else if (dest.startsWith('c')) {
        this.#checker.failIfEnforced(
          rules.answerClients,
          `the msg_id of a request from ${dest} as in_reply_to`,
          `the node sent ${formatBody(body)} with in_reply_to ${JSON.stringify(body['in_reply_to'])}`,
        );
      }
    }
  }

  /** Fails the test if a command was committed although the node rejected it with a definite error. */
  checkRefusedCalls(): void {
    for (const { request, response } of this.#calls.filter(isRefused)) {
      const index = request.body.type === 'read' ? 0 : indexOf(request.body, this.#log.committed);
      if (index === 0) continue;
      this.#checker.failIfEnforced(
        rules.definiteMeansNever,
        `the result of ${formatBody(request.body)}, error 13, or no answer`,
        `${request.src} got ${formatBody(response)}, and the command is committed as entry ${index}`,
      );
    }
  }

  #checkResponse(call: Call, answer: Body): void {
    const { src, body: command } = call.request;
    if (call.response !== null) {
      this.#checker.failIfEnforced(
        rules.answerOnce,
        `one answer to ${formatBody(command)}`,
        `${src} got ${formatBody(call.response)}, and then ${formatBody(answer)}`,
      );
    }
    call.response = answer;
    // A single-node cluster sends no AppendEntries, so its log is unknown here. The test case checks the result
    // instead.
    if (classifyResponse(answer) !== 'result' || this.#checker.size === 1) return;
    const { committed } = this.#log;
    const actual = `${src} got ${formatBody(answer)}`;
    const index = command.type === 'read' ? 0 : indexOf(command, committed);
    if (index > 0) {
      this.acknowledgedIndex = Math.max(this.acknowledgedIndex, index);
      const result = formatBody(resultOf(command, committed.slice(0, index - 1)));
      if (result === formatBody(answer)) return;
      const rule = call.forwards.length > 0 ? rules.relayAnswers : rules.applyInOrder;
      this.#checker.failIfEnforced(
        rule,
        `${result}, the result of ${formatBody(command)} as entry ${index}`,
        actual,
      );
    } else if (command.type === 'read' || answer.type === 'error') {
      this.#checkReadResult(call, answer, actual);
    } else {
      const expected = `no ${answer.type} for ${formatBody(command)} before ${this.#checker.majority} of the ${this.#checker.size} nodes are known to have it`;
      this.#checker.failIfEnforced(rules.answerAfterCommit, expected, actual);
    }
  }

  /**
   * Checks a read or a failed cas. It needs no log entry, but its result must be valid at some point during the call.
   */
  #checkReadResult(
    { request: { body: command }, acknowledgedIndexAtStart }: Call,
    answer: Body,
    actual: string,
  ): void {
    const { committed } = this.#log;
    const results = Array.from({ length: committed.length + 1 }, (_, count) =>
      formatBody(resultOf(command, committed.slice(0, count))),
    );
    const count = results.indexOf(formatBody(answer), acknowledgedIndexAtStart);
    if (count >= 0) {
      this.acknowledgedIndex = Math.max(this.acknowledgedIndex, count);
      return;
    }
    const allowed = [...new Set(results.slice(acknowledgedIndexAtStart))].join(' or ');
    const expected = `${allowed} for ${formatBody(command)}, or no result`;
    const isStale = results.includes(formatBody(answer));
    const readRule = isStale ? rules.confirmLeadership : rules.readCommittedOnly;
    this.#checker.failIfEnforced(
      command.type === 'read' ? readRule : rules.answerAfterCommit,
      expected,
      `${actual}, which ${isStale ? 'was out of date before the request arrived' : 'does not match any committed state'}`,
    );
  }
}

export function isRefused({ response }: Call): boolean {
  return response !== null && classifyResponse(response) === 'refusal';
}
