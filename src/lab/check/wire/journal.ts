/** All that has happened in a run, and the choice of the few happenings that explain a failure. */

import type { Happening, Message, Mistake } from './mistake.ts';

/** A line that a node or a client has written. */
export interface Line {
  readonly kind: 'message';
  readonly atMs: number;
  readonly message: Message;
  /** Null while it has not arrived. */
  arrivesMs: number | null;
}

/** A mistake, and the lines that prove it. It is thrown to end the run. */
export class Breach extends Error {
  readonly mistake: Mistake;
  /** The events that the mistake names come first, because a story may cut off the rest. */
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
  /** Faults and elections, which every story tells. */
  readonly #background: Happening[] = [];
  readonly #elections = new Set<Happening>();

  line(atMs: number, message: Message): Line {
    const line: Line = { kind: 'message', atMs, message, arrivesMs: null };
    this.#happenings.push(line);
    return line;
  }

  /** Keeps between `count` and twice as many of the latest events, to bound the memory of a long run. */
  trim(count: number): void {
    if (this.#happenings.length > 2 * count) this.#happenings.splice(0, count);
  }

  /** A second arrival becomes a line of its own, so that a story can show the duplicate. */
  arrive(line: Line, atMs: number): void {
    if (line.arrivesMs === null) line.arrivesMs = atMs;
    else
      this.#happenings.splice(this.#happenings.lastIndexOf(line) + 1, 0, {
        ...line,
        arrivesMs: atMs,
      });
  }

  /** The lines that have reached a node and match, in the order of their arrival. */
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

  /** The lines so far that match, in order. */
  lines(matches: (line: Line) => boolean): Line[] {
    return this.#happenings.filter((it): it is Line => it.kind === 'message' && matches(it));
  }

  /** The last crash of a node that runs again, and its restart. */
  lastCrashOf(node: string): Happening[] {
    return this.#background.filter((it) => 'node' in it && it.node === node).slice(-2);
  }

  /** The evidence, with the requests that it answers, among the latest faults and elections. */
  story(evidence: readonly Happening[]): Happening[] {
    const requests = evidence.flatMap((it) => (it.kind === 'message' ? this.#requestFor(it) : []));
    const proof = [...new Set([...evidence, ...requests])].slice(0, maxEvidence);
    // Endless elections must not push out the faults that are still in force.
    const faults = this.#background.filter((it) => !this.#elections.has(it)).slice(-minFaults);
    const latest = new Set([...faults, ...this.#background.slice(-maxBackground).reverse()]);
    const told = new Set([...proof, ...[...latest].slice(0, maxBackground)]);
    const story = this.#happenings.filter((it) => told.has(it));
    const leftOut = this.#background.filter((it) => !told.has(it));
    const last = leftOut.at(-1);
    if (last === undefined) return story;
    const text = `faults and elections up to ${last.atMs} ms are partly left out`;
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
