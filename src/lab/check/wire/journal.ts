/** Records the events of a run, and selects the few that explain a failure. */

import type { Message, RuleViolation, TraceEvent } from './violation.ts';

/** A message sent by a node or a client. */
export interface RecordedMessage {
  readonly kind: 'message';
  readonly atMs: number;
  readonly message: Message;
  /** When the message was delivered, or null if it has not been. */
  arrivesMs: number | null;
  /** The body as the program wrote it, if `message` is a translation. */
  original?: Message['body'];
}

/** A rule violation with the events that prove it. Throwing it ends the run. */
export class ViolationWithEvidence extends Error {
  readonly violation: RuleViolation;
  /** The events that prove the violation, most important first, because the printed trace may truncate this list. */
  readonly evidence: readonly TraceEvent[];

  constructor(violation: RuleViolation, evidence: readonly TraceEvent[]) {
    super(violation.message);
    this.violation = violation;
    this.evidence = evidence;
  }
}

/**
 * A failure trace has at most `maxEvidence` events that prove the violation, and `maxBackground` faults and elections.
 * The latest `minFaults` faults are always included.
 */
const maxEvidence = 16;
const maxBackground = 20;
const minFaults = 5;

export class Journal {
  readonly #events: TraceEvent[] = [];
  /** Faults and elections, which every failure trace includes as context. */
  readonly #background: TraceEvent[] = [];
  readonly #elections = new Set<TraceEvent>();

  recordMessage(atMs: number, message: Message): RecordedMessage {
    const recordMessage: RecordedMessage = { kind: 'message', atMs, message, arrivesMs: null };
    this.#events.push(recordMessage);
    return recordMessage;
  }

  /** Drops the oldest `count` events once there are more than `2 * count`, to bound memory use in a long run. */
  trim(count: number): void {
    if (this.#events.length > 2 * count) this.#events.splice(0, count);
  }

  /** Records a delivery. A duplicate delivery becomes a separate event, so that the failure trace can show it. */
  arrive(recordMessage: RecordedMessage, atMs: number): void {
    if (recordMessage.arrivesMs === null) recordMessage.arrivesMs = atMs;
    else
      this.#events.splice(this.#events.lastIndexOf(recordMessage) + 1, 0, {
        ...recordMessage,
        arrivesMs: atMs,
      });
  }

  /** The matching messages that were delivered to a node, in arrival order. */
  arrivals(
    node: string,
    matches: (recordMessage: RecordedMessage) => boolean = () => true,
  ): RecordedMessage[] {
    return this.messages(
      (it) => it.message.dest === node && it.arrivesMs !== null && matches(it),
    ).sort((a, b) => Number(a.arrivesMs) - Number(b.arrivesMs));
  }

  event(event: TraceEvent): void {
    this.#events.push(event);
    this.#background.push(event);
  }

  election(atMs: number, node: string, term: number): void {
    const remark: TraceEvent = { kind: 'remark', atMs, text: `${node} now leads term ${term}` };
    this.#elections.add(remark);
    this.event(remark);
  }

  /** The matching messages, in the order they were sent. */
  messages(matches: (recordMessage: RecordedMessage) => boolean): RecordedMessage[] {
    return this.#events.filter((it): it is RecordedMessage => it.kind === 'message' && matches(it));
  }

  /** The latest crash and restart events of a node that has restarted. */
  lastCrashOf(node: string): TraceEvent[] {
    return this.#background.filter((it) => 'node' in it && it.node === node).slice(-2);
  }

  /**
   * Selects the events to print for a failure: `evidence`, the request for each response in it, and the latest faults
   * and elections.
   */
  failureTrace(evidence: readonly TraceEvent[]): TraceEvent[] {
    const requests = evidence.flatMap((it) => (it.kind === 'message' ? this.#requestFor(it) : []));
    const proof = [...new Set([...evidence, ...requests])].slice(0, maxEvidence);
    // Always include the latest faults, which may still be active, even if many elections have happened since.
    const faults = this.#background.filter((it) => !this.#elections.has(it)).slice(-minFaults);
    const latest = new Set([...faults, ...this.#background.slice(-maxBackground).reverse()]);
    const included = new Set([...proof, ...[...latest].slice(0, maxBackground)]);
    const failureTrace = this.#events.filter((it) => included.has(it));
    const omitted = this.#background.filter((it) => !included.has(it));
    const last = omitted.at(-1);
    const background = last ? `, and so are some faults and elections up to ${last.atMs} ms` : '';
    const text = `messages that do not prove the failure are omitted${background}`;
    return [{ kind: 'remark', atMs: 0, text }, ...failureTrace];
  }

  #requestFor({
    atMs,
    message: { src, dest, body },
  }: Extract<TraceEvent, { kind: 'message' }>): RecordedMessage[] {
    const fits = ({ arrivesMs, message }: RecordedMessage): boolean =>
      Number(arrivesMs) <= atMs &&
      message.src === dest &&
      `${message.body.type}Result` === body.type &&
      message.body['msg_id'] === body['in_reply_to'];
    return this.arrivals(src, fits).slice(-1);
  }
}
