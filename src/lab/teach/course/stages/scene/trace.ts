/** Records the events of a check, and selects the few that explain a violation. */

import type { Message, TraceEvent } from '../../../../check/wire/violation.ts';
import { formatBody, isCommand } from './store.ts';

/** The number of messages that a long trace keeps at its beginning and at its end. */
const firstMessages = 4;
const lastMessages = 10;
const maxLines = 4000;
/** When an error message names a command such as `read(1)`, the trace retains up to this many matching requests. */
const maxMatchingRequests = 3;

interface Line {
  readonly event: TraceEvent;
  /** Whether this event merely repeats the previous request or response between the same two nodes. */
  readonly isRepeat: boolean;
}

export class Trace {
  readonly #lines: Line[] = [];
  /** All client requests and their forwarded copies, including those already removed from the trace. */
  readonly #requests: { readonly event: TraceEvent; readonly text: string }[] = [];
  readonly #lastOnLink = new Map<string, { readonly text: string; readonly isRepeated: boolean }>();

  /** The current position, for use with `rewind`. */
  get length(): number {
    return this.#lines.length;
  }

  /** Truncates the trace to its first `length` events. */
  rewind(length: number): void {
    this.#lines.splice(length);
    this.#lastOnLink.clear();
  }

  add(event: TraceEvent): void {
    const isRepeat = event.kind === 'message' && this.#repeats(event.message);
    this.#lines.push({ event, isRepeat });
    if (event.kind === 'message' && isCommand(event.message.body)) {
      this.#requests.push({ event, text: formatBody(event.message.body) });
    }
    // After a note, crash or restart, show the next message on each link even if it is a repeat.
    if (event.kind !== 'message') this.#lastOnLink.clear();
    if (this.#lines.length > maxLines) this.#lines.splice(maxLines / 4, maxLines / 2);
  }

  #repeats({ src, dest, body }: Message): boolean {
    if (!/^(AppendEntries|RequestVote|PreVote|InstallSnapshot)/.test(body.type)) return false;
    const link = `${src} ${dest} ${body.type}`;
    const text = JSON.stringify({ ...body, msg_id: 0, in_reply_to: 0 });
    const request = this.#lastOnLink.get(`${dest} ${src} ${body.type.replace('Result', '')}`);
    const isRepeated =
      this.#lastOnLink.get(link)?.text === text &&
      (!body.type.endsWith('Result') || request?.isRepeated === true);
    this.#lastOnLink.set(link, { text, isRepeated });
    return isRepeated;
  }

  /**
   * Returns the trace without repeated messages. Each message is drawn as taking one millisecond.
   *
   * @param omittedPeers peers whose messages are omitted
   * @param errorText the error message; client requests that it mentions are always included
   */
  summarize(omittedPeers: readonly string[], errorText: string): TraceEvent[] {
    const isRelevant = ({ src, dest }: Message): boolean =>
      !omittedPeers.includes(src) && !omittedPeers.includes(dest);
    // Always keep the final request and its response, even if they are repeats.
    const beforeLast = this.#lines.at(-2)?.event;
    const isResult =
      beforeLast?.kind === 'message' && beforeLast.message.body.type.endsWith('Result');
    const end = this.#lines.length - (isResult ? 1 : 2);
    const relevant = this.#lines
      .filter(({ isRepeat }, at) => !isRepeat || at >= end)
      .map(({ event }) => event)
      .filter((event) => event.kind !== 'message' || isRelevant(event.message));
    const named = this.#requestsNamedIn(errorText);
    const kept = [...relevant];
    for (const request of named.filter((it) => !relevant.includes(it))) {
      const later = kept.findIndex(({ atMs }) => atMs >= request.atMs);
      kept.splice(later < 0 ? kept.length : later, 0, request);
    }
    const messages = kept.filter((it) => it.kind === 'message' && !named.includes(it));
    const cut =
      messages.length > firstMessages + lastMessages + 2
        ? messages.slice(firstMessages, -lastMessages)
        : [];
    let atMs = 0;
    return kept.flatMap((event): TraceEvent[] => {
      const startMs = Math.max(atMs, event.atMs);
      if (event === cut[0]) {
        return [{ kind: 'remark', atMs: startMs, text: `${cut.length} messages omitted.` }];
      }
      if (cut.includes(event)) return [];
      atMs = startMs;
      if (event.kind !== 'message') return [{ ...event, atMs }];
      atMs += 1;
      return [{ ...event, atMs: startMs, arrivesMs: event.arrivesMs === null ? null : atMs }];
    });
  }

  /** Returns the client requests that an error message mentions, latest first, preferring the current test case's. */
  #requestsNamedIn(errorText: string): TraceEvent[] {
    const present = new Set(this.#lines.map(({ event }) => event));
    const named = this.#requests.filter(({ text }) => errorText.includes(text)).reverse();
    return [...new Set(named.map(({ text }) => text))].flatMap((text) => {
      const matching = named.filter((it) => it.text === text).map(({ event }) => event);
      const recent = matching.filter((it) => present.has(it));
      return (recent.length > 0 ? recent : matching).slice(0, maxMatchingRequests);
    });
  }
}
