/** Records the events of a run, and selects the few that explain a failure. */

import type { Happening, Message, Mistake } from './mistake.ts';

/** A message sent by a node or a client. */
export interface Line {
  readonly kind: 'message';
  readonly atMs: number;
  readonly message: Message;
  /** When the message was delivered, or null if it has not been. */
  arrivesMs: number | null;
}

/** A rule violation with the events that prove it. Throwing it ends the run. */
export class Breach extends Error {
  readonly mistake: Mistake;
  /** The events that prove the violation, most important first, because the printed trace may truncate this list. */
  readonly evidence: readonly Happening[];

  constructor(mistake: Mistake, evidence: readonly Happening[]) {
    super(mistake.message);
    this.mistake = mistake;
    this.evidence = evidence;
  }
}

const maxEvidence = 16;
const maxBackground = 20;
const minFaults = 5;

export class Journal {
  readonly #happenings: Happening[] = [];
  /** Faults and elections, which every failure trace includes as context. */
  readonly #background: Happening[] = [];
  readonly #elections = new Set<Happening>();

  line(atMs: number, message: Message): Line {
    const line: Line = { kind: 'message', atMs, message, arrivesMs: null };
    this.#happenings.push(line);
    return line;
  }

  /** Drops the oldest `count` events once there are more than `2 * count`, to bound memory use in a long run. */
  trim(count: number): void {
    if (this.#happenings.length > 2 * count) this.#happenings.splice(0, count);
  }

  /** Records a delivery. A duplicate delivery becomes a separate event, so that the failure trace can show it. */
  arrive(line: Line, atMs: number): void {
    if (line.arrivesMs === null) line.arrivesMs = atMs;
    else
      this.#happenings.splice(this.#happenings.lastIndexOf(line) + 1, 0, {
        ...line,
        arrivesMs: atMs,
      });
  }

  /** The matching messages that were delivered to a node, in arrival order. */
  arrivals(node: string, matches: (line: Line) => boolean = () => true): Line[] {
    return this.lines(
      (it) => it.message.dest === node && it.arrivesMs !== null && matches(it),
    ).sort((a, b) => Number(a.arrivesMs) - Number(b.arrivesMs));
  }

  event(happening: Happening): void {
    this.#happenings.push(happening);
    this.#background.push(happening);
  }

  election(atMs: number, node: string, term: number): void {
    const remark: Happening = { kind: 'remark', atMs, text: `${node} now leads term ${term}` };
    this.#elections.add(remark);
    this.event(remark);
  }

  /** The matching messages, in the order they were sent. */
  lines(matches: (line: Line) => boolean): Line[] {
    return this.#happenings.filter((it): it is Line => it.kind === 'message' && matches(it));
  }

  /** The latest crash and restart events of a node that has restarted. */
  lastCrashOf(node: string): Happening[] {
    return this.#background.filter((it) => 'node' in it && it.node === node).slice(-2);
  }

  /**
   * Selects the events to print for a failure: `evidence`, the request for each response in it, and the latest faults
   * and elections.
   */
  story(evidence: readonly Happening[]): Happening[] {
    const requests = evidence.flatMap((it) => (it.kind === 'message' ? this.#requestFor(it) : []));
    const proof = [...new Set([...evidence, ...requests])].slice(0, maxEvidence);
    // Always include the latest faults, which may still be active, even if many elections have happened since.
    const faults = this.#background.filter((it) => !this.#elections.has(it)).slice(-minFaults);
    const latest = new Set([...faults, ...this.#background.slice(-maxBackground).reverse()]);
    const told = new Set([...proof, ...[...latest].slice(0, maxBackground)]);
    const story = this.#happenings.filter((it) => told.has(it));
    const leftOut = this.#background.filter((it) => !told.has(it));
    const last = leftOut.at(-1);
    if (last === undefined) return story;
    const text = `some faults and elections up to ${last.atMs} ms are omitted`;
    return [{ kind: 'remark', atMs: 0, text }, ...story];
  }

  #requestFor({
    atMs,
    message: { src, dest, body },
  }: Extract<Happening, { kind: 'message' }>): Line[] {
    const fits = ({ arrivesMs, message }: Line): boolean =>
      Number(arrivesMs) <= atMs &&
      message.src === dest &&
      `${message.body.type}Result` === body.type &&
      message.body['msg_id'] === body['in_reply_to'];
    return this.arrivals(src, fits).slice(-1);
  }
}
