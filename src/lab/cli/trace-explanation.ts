/** Explains what a node was waiting for at a given time, by replaying its Raft core from a trace. */

import {
  CoreReplay,
  isNodeEvent,
  type LocatedTrace,
  type NodeEvent,
  ReplayMismatchError,
  TraceError,
} from '../../observe/trace/index.ts';

export interface ExplainRequest {
  readonly node: string;
  readonly atMs: number;
  /** The index of the uncommitted log entry to explain, or null for the next entry to be committed. */
  readonly index: number | null;
}

export interface Explanation {
  readonly text: string;
  /** Whether the replayed Raft core behaved as recorded in the trace, up to the requested time. */
  readonly matchesTrace: boolean;
}

/**
 * Replays a node up to the requested time, and describes what it is waiting for.
 *
 * @throws TraceError if the trace is unreadable or lacks the node's events
 */
export function explainNode(trace: LocatedTrace, request: ExplainRequest): Explanation {
  return new Explainer(request).run(trace);
}

class Explainer {
  readonly #request: ExplainRequest;
  #core: CoreReplay | null = null;
  #lastMs: number | null = null;
  #lastLocation = '';
  /** Why the node is not running. */
  #downReason = 'it has not started yet';

  constructor(request: ExplainRequest) {
    this.#request = request;
  }

  run({ header, events }: LocatedTrace): Explanation {
    const { node, atMs, index } = this.#request;
    if (!header.nodes.includes(node)) {
      throw new TraceError(`no node ${node} in this trace; nodes: ${header.nodes.join(' ')}`);
    }
    for (const { event, location } of events) {
      if (event.timeMs > atMs) break;
      if (event.kind === 'fault' && event.fault === 'kill' && event.phase === 'begin') {
        if (event.nodes.includes(node))
          this.#markDown(`it was killed at ${formatTime(event.timeMs)}`);
      }
      if (!isNodeEvent(event, node)) continue;
      this.#lastMs = event.timeMs;
      this.#lastLocation = location;
      try {
        this.#replay(event, event.timeMs, location);
      } catch (error) {
        if (!(error instanceof ReplayMismatchError)) throw error;
        const text = `${location}: at ${formatTime(event.timeMs)}: ${error.message}`;
        return { text, matchesTrace: false };
      }
    }
    const when = Number.isFinite(atMs) ? `at ${formatTime(atMs)}` : 'at the end';
    if (this.#core === null) {
      return { text: `${node} is not running ${when}: ${this.#downReason}`, matchesTrace: true };
    }
    const last = `${when}, its last event ${this.#lastLocation} at ${formatTime(this.#lastMs ?? 0)}:`;
    const explanation = this.#core.explain(index ?? undefined);
    return { text: `${node} ${last}\n${explanation}`, matchesTrace: true };
  }

  #markDown(downReason: string): void {
    this.#core = null;
    this.#downReason = downReason;
  }

  #replay(event: NodeEvent, timeMs: number, place: string): void {
    switch (event.kind) {
      case 'start':
        if (event.core === null) {
          throw new TraceError(
            `${place}: ${event.node} traced only its role changes; a full trace is required`,
          );
        }
        this.#core = new CoreReplay(event);
        return;
      case 'step':
        return this.#core?.step(event);
      case 'drain':
        this.#core?.drain(event);
        return;
      case 'halt':
        if (event.input !== null) this.#core?.halt(event.input);
        return this.#markDown(`it halted at ${formatTime(timeMs)}: ${event.reason.split('\n')[0]}`);
      case 'crash':
        return this.#markDown(`it crashed at ${formatTime(timeMs)}`);
      default:
        return;
    }
  }
}

function formatTime(timeMs: number): string {
  return `${timeMs.toFixed(3)} ms`;
}
