/**
 * Records a scenario as a trace. There is no clock, so each input of a core and each arrival of a
 * message counts as a millisecond.
 */

import { coreStartOf } from '../../../observe/trace/core-start.ts';
import {
  type Happening as Traced,
  type TraceEvent,
  type TraceHeader,
  traceFormat,
  traceVersion,
} from '../../../observe/trace/format.ts';
import { summaryOf } from '../../../observe/trace/summary.ts';
import type { StoreWrite } from '../../../persistence/log-store.ts';
import type { Effect, Input, Message, RaftOptions, RaftView } from '../../../raft/index.ts';
import { isolatedNodes } from '../../model/network/reachability.ts';
import type { EventData } from './events.ts';
import type { Command } from './notation.ts';

/**
 * The header field that marks a trace with forged steps, to which the rules of Raft do not apply.
 */
export const forgedTraceField = 'lawless';

export class ScenarioRecorder {
  readonly events: TraceEvent[] = [];
  readonly #nodes = new Set<string>();
  /** The `start` event of each new node, held back because the script may still change the node's initial state. */
  readonly #starting = new Map<string, Traced>();
  readonly #idle = new Set<string>();
  readonly #ids = new WeakMap<Message<Command>, number>();
  #sent = 0;
  #timeMs = 0;
  #clusters = 0;
  #isForged = false;
  /** The links that drop messages, as text. */
  #cut = '';

  header(about: TraceHeader['about']): TraceHeader {
    return {
      format: traceFormat,
      version: traceVersion,
      source: 'scenario',
      level: 'full',
      nodes: [...this.#nodes],
      startedAtMs: null,
      about: this.#isForged || this.#clusters > 1 ? { ...about, [forgedTraceField]: 'yes' } : about,
    };
  }

  /** Records that the script has created a cluster, replacing any earlier one. */
  created(): void {
    this.#clusters++;
  }

  /** Marks the trace as forged: the script has injected a message or state that a real cluster might not produce. */
  forged(): void {
    this.#isForged = true;
  }

  loaded(node: string, view: RaftView, options: RaftOptions<unknown>): void {
    this.#nodes.add(node);
    this.#idle.delete(node);
    const core = coreStartOf(options, 0);
    this.#starting.set(node, { kind: 'start', node, state: summaryOf(view), core });
  }

  stepped(node: string, input: Input<unknown>, view: RaftView): void {
    this.#timeMs++;
    const step = { kind: 'step', node, input, state: summaryOf(view) } as const;
    this.#emit(this.#idle.delete(node) ? { ...step, afterIdle: true } : step);
  }

  drained(node: string, effects: readonly Effect<unknown>[]): void {
    this.#emit({ kind: 'drain', node, effects });
    for (const effect of effects) {
      if (effect.kind !== 'halt') continue;
      this.#emit({ kind: 'halt', node, reason: effect.reason, input: null });
    }
  }

  /** Records that a drain of the node's core returned no effects. */
  idle(node: string): void {
    this.#idle.add(node);
  }

  durable(node: string, write: StoreWrite<unknown>): void {
    const { hardState, snapshotChunk, truncateFrom, entries } = write;
    const parts = { hardState, snapshotChunk, truncateFrom, entries };
    this.#emit({ kind: 'durable', node, write: parts });
  }

  crashed(node: string): void {
    this.#emit({ kind: 'crash', node });
  }

  broken(rule: string, node: string, detail: string): void {
    this.#emit({ kind: 'broken', rule, node: node === '' ? null : node, detail });
  }

  recordEvent(what: EventData): void {
    switch (what.kind) {
      case 'sent':
        this.#idOf(what.message);
        return;
      case 'delivered': {
        // A forged message was never sent, so `#idOf` emits its `send` event now.
        const id = this.#idOf(what.message);
        this.#timeMs++;
        return this.#emit({ kind: 'receive', id });
      }
      case 'lost':
        return this.#emit({ kind: 'lose', id: this.#idOf(what.message) });
      case 'duplicated':
        this.#ids.set(what.copy, this.#idOf(what.message));
        return;
      default:
        return;
    }
  }

  /** Records the currently cut links, each given as `n1>n2`, and emits partition events if they have changed. */
  setCutLinks(links: readonly string[]): void {
    const text = links.join(' ');
    if (text === this.#cut) return;
    const nodes = [...this.#nodes];
    if (this.#cut !== '') {
      this.#emit({ kind: 'fault', fault: 'partition', phase: 'end', nodes, text: this.#cut });
    }
    this.#cut = text;
    if (text === '') return;
    const receivers = nodes.filter((node) => links.some((link) => link.endsWith(`>${node}`)));
    const grudge = new Map(receivers.map((node) => [node, new Set<string>()]));
    for (const link of links) {
      const [sender = '', receiver = ''] = link.split('>');
      grudge.get(receiver)?.add(sender);
    }
    const isolated = isolatedNodes(grudge, nodes);
    this.#emit({
      kind: 'fault',
      fault: 'partition',
      phase: 'begin',
      nodes: receivers,
      isolated,
      text,
    });
  }

  #idOf(message: Message<Command>): number {
    const known = this.#ids.get(message);
    if (known !== undefined) return known;
    const id = this.#sent++;
    this.#ids.set(message, id);
    const { kind: type, from, to, ...fields } = message;
    this.#emit({ kind: 'send', id, from, to, body: { type, ...fields } });
    return id;
  }

  #emit(event: Traced): void {
    for (const start of this.#starting.values()) {
      this.events.push({ timeMs: this.#timeMs, ...start });
    }
    this.#starting.clear();
    this.events.push({ timeMs: this.#timeMs, ...event });
  }
}
