/**
 * Replays a core from a trace: it starts the same way and gets the same inputs. A core is
 * deterministic, so it must reach the same states and return the same effects. If not, the trace
 * comes from another version of this code, or was changed.
 */

import { type Effect, type Input, Raft, type RaftView } from '../../raft/index.ts';
import { raftOptionsOf } from './core-start.ts';
import { jsonOf } from './encode.ts';
import type { NodeEvent, StateSummary, TraceEvent } from './format.ts';
import { summaryOf } from './summary.ts';

/** The replay differs from the trace. */
export class ReplayDifference extends Error {
  override readonly name: string = 'ReplayDifference';
}

type EventOf<K extends NodeEvent['kind']> = Extract<NodeEvent, { readonly kind: K }>;

/** One run of a node: from a `start` to its end. */
export class CoreReplay {
  readonly #node: string;
  readonly #core: Raft<unknown>;
  #headStartTicks: number;

  /**
   * @param isHeadStartLater whether the caller will call `giveHeadStart` itself, to inspect the core first
   * @throws ReplayDifference when the core cannot start like this, or starts differently
   */
  constructor(
    { node, core, state }: EventOf<'start'>,
    { isHeadStartLater = false }: { readonly isHeadStartLater?: boolean } = {},
  ) {
    if (core === null) {
      throw new ReplayDifference(`${node} did not record the initial state of its core`);
    }
    this.#node = node;
    this.#core = this.#attempt(() => Raft.create(raftOptionsOf(node, core)));
    this.#compareStates(state);
    this.#headStartTicks = core.headStartTicks;
    if (!isHeadStartLater) this.giveHeadStart();
  }

  /** Gives the core its first ticks. Call this once, before anything else. */
  giveHeadStart(): void {
    for (; this.#headStartTicks > 0; this.#headStartTicks--) this.#core.step({ kind: 'tick' });
  }

  /** The core's state, which changes during the replay. */
  get view(): RaftView {
    return this.#core.view;
  }

  /** What this node waits for, and why; or why an entry is not committed. See `Raft.explain`. */
  explain(index?: number): string {
    return this.#core.explain(index as Parameters<Raft<unknown>['explain']>[0]);
  }

  /** @throws ReplayDifference when the core reaches another state */
  step({ input, state, afterIdle }: Omit<EventOf<'step'>, 'kind' | 'node'>): void {
    if (afterIdle === true) this.drain({ effects: [] });
    this.#attempt(() => this.#core.step(input));
    this.#compareStates(state);
  }

  /**
   * Returns the effects of this core.
   *
   * @throws ReplayDifference when they differ from the trace
   */
  drain({ effects }: Pick<EventOf<'drain'>, 'effects'>): readonly Effect<unknown>[] {
    const actual = this.#attempt(() => this.#core.drain());
    if (jsonOf(actual) === jsonOf(effects)) return actual;
    const at = effects.findIndex((effect, index) => jsonOf(effect) !== jsonOf(actual[index]));
    const [wanted, found] =
      at < 0 ? [undefined, actual[effects.length]] : [effects[at], actual[at]];
    throw new ReplayDifference(
      `${this.#node} emits ${formatValue(found)} where the trace has ${formatValue(wanted)}`,
    );
  }

  /** The core has stopped at this input, so the replayed core must refuse it too. */
  halt(input: Input<unknown>): void {
    try {
      this.#core.step(input);
    } catch {
      return;
    }
    throw new ReplayDifference(
      `${this.#node} accepts ${formatValue(input)} without halting, unlike in the trace`,
    );
  }

  #attempt<T>(act: () => T): T {
    try {
      return act();
    } catch (error) {
      throw new ReplayDifference(`${this.#node} fails: ${(error as Error).message}`);
    }
  }

  #compareStates(recorded: StateSummary): void {
    const actual = summaryOf(this.#core.view);
    for (const [name, value] of Object.entries(actual)) {
      const wanted = recorded[name as keyof StateSummary];
      if (wanted === value) continue;
      throw new ReplayDifference(
        `${this.#node} has ${name} ${value}, and had ${String(wanted)} in the trace`,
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
