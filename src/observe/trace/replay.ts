/**
 * Replays a node's Raft core from a trace, with the same initial state and inputs. The core is deterministic, so it
 * must reach the recorded states and return the recorded effects. A difference means that the trace was written by
 * another version of this code, or was modified.
 */

import { type Effect, type Input, Raft, type RaftView } from '../../raft/index.ts';
import { raftOptionsOf } from './core-start.ts';
import { jsonOf } from './encode.ts';
import type { NodeEvent, StateSummary, TraceEvent } from './format.ts';
import { summaryOf } from './summary.ts';

/** Thrown when the replayed Raft core behaves differently from what the trace recorded. */
export class ReplayMismatchError extends Error {
  override readonly name: string = 'ReplayMismatchError';
}

type EventOf<K extends NodeEvent['kind']> = Extract<NodeEvent, { readonly kind: K }>;

/** Replays one incarnation of a node, from its `start` event until it stops. */
export class CoreReplay {
  readonly #node: string;
  readonly #core: Raft<unknown>;
  #headStartTicks: number;

  /**
   * @param isHeadStartLater whether the caller will call `giveHeadStart` itself, to inspect the core first
   * @throws ReplayMismatchError if the Raft core cannot be recreated, or its initial state differs from the trace
   */
  constructor(
    { node, core, state }: EventOf<'start'>,
    { isHeadStartLater = false }: { readonly isHeadStartLater?: boolean } = {},
  ) {
    if (core === null) {
      throw new ReplayMismatchError(`${node} did not record the initial state of its core`);
    }
    this.#node = node;
    this.#core = this.#attempt(() => Raft.create(raftOptionsOf(node, core)));
    this.#compareStates(state);
    this.#headStartTicks = core.headStartTicks;
    if (!isHeadStartLater) this.giveHeadStart();
  }

  /** Applies the startup ticks that shortened the node's first election timeout. Call it before replaying events. */
  giveHeadStart(): void {
    for (; this.#headStartTicks > 0; this.#headStartTicks--) this.#core.step({ kind: 'tick' });
  }

  /** The core's state, which changes during the replay. */
  get view(): RaftView {
    return this.#core.state;
  }

  /** Explains what this node is waiting for, or why the entry at `index` is not committed. See `Raft.explain`. */
  explain(index?: number): string {
    return this.#core.explain(index as Parameters<Raft<unknown>['explain']>[0]);
  }

  /**
   * Replays one input.
   *
   * @throws ReplayMismatchError if the resulting state differs from the recorded one
   */
  step({ input, state, afterIdle }: Omit<EventOf<'step'>, 'kind' | 'node'>): void {
    if (afterIdle === true) this.drain({ effects: [] });
    this.#attempt(() => this.#core.step(input));
    this.#compareStates(state);
  }

  /**
   * Returns the effects of this core.
   *
   * @throws ReplayMismatchError when they differ from the trace
   */
  drain({ effects }: Pick<EventOf<'drain'>, 'effects'>): readonly Effect<unknown>[] {
    const actual = this.#attempt(() => this.#core.drain());
    if (jsonOf(actual) === jsonOf(effects)) return actual;
    const at = effects.findIndex((effect, index) => jsonOf(effect) !== jsonOf(actual[index]));
    const [expected, found] =
      at < 0 ? [undefined, actual[effects.length]] : [effects[at], actual[at]];
    throw new ReplayMismatchError(
      `${this.#node} emits ${formatValue(found)} where the trace has ${formatValue(expected)}`,
    );
  }

  /** Replays the input on which the original node halted, and checks that the replayed Raft core throws as well. */
  halt(input: Input<unknown>): void {
    try {
      this.#core.step(input);
    } catch {
      return;
    }
    throw new ReplayMismatchError(
      `${this.#node} accepts ${formatValue(input)} without halting, unlike in the trace`,
    );
  }

  #attempt<T>(act: () => T): T {
    try {
      return act();
    } catch (error) {
      throw new ReplayMismatchError(
        `${this.#node} failed during replay: ${(error as Error).message}`,
      );
    }
  }

  #compareStates(recorded: StateSummary): void {
    const actual = summaryOf(this.#core.state);
    for (const [name, value] of Object.entries(actual)) {
      const expected = recorded[name as keyof StateSummary];
      if (expected === value) continue;
      throw new ReplayMismatchError(
        `${this.#node} has ${name} ${value}, but had ${String(expected)} in the trace`,
      );
    }
  }
}

function formatValue(value: unknown): string {
  if (value === undefined) return 'nothing';
  const text = jsonOf(value);
  return text.length > 300 ? `${text.slice(0, 300)}…` : text;
}

/** Whether this event happened inside this node. */
export function isNodeEvent(event: TraceEvent, node: string): event is TraceEvent & NodeEvent {
  return (
    'node' in event && event.node === node && event.kind !== 'invoke' && event.kind !== 'broken'
  );
}
