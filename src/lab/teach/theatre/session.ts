/**
 * A theatre session consists of a scenario script and the number of steps played so far. All other state is derived
 * from these two, because the Raft core is deterministic.
 *
 * steps.ts divides the script into steps. The state after each step is
 * cached, so that stepping back is fast. If the user acts after stepping back, the session discards the rest of the
 * script and replays the earlier steps from the start.
 */

import { asLogIndex } from '../../../raft/index.ts';
import type { ScenarioViolation } from '../../simulate/scenario/checker.ts';
import type { Event } from '../../simulate/scenario/events.ts';
import { ScenarioRun } from '../../simulate/scenario/run.ts';
import { parseLine, parseScript, type ScriptLine } from '../../simulate/scenario/script.ts';
import { ensure } from '../../simulate/scenario/script-error.ts';
import { type PlayStep, stepsOf } from './steps.ts';
import { emptyViewModel, type ViewModel, viewModelOf } from './view-model.ts';

/** The maximum length of a script, which may come from a URL or be pasted by the user. */
const maxScriptCharacters = 100_000;
const maxSteps = 2000;

/** The tick limit of the "Until something happens" button. */
const maxWaitTicks = 500;

/** The time limit for one `moveTo` call, so that a slow script cannot freeze the page indefinitely. */
const moveTimeoutMs = 8000;

export interface Finding {
  readonly subject: string;
  readonly expected: string;
  readonly actual: string;
}

/** The trace output and expectation results of one script line. */
export interface LineResult {
  readonly trace: readonly string[];
  readonly expectationResults: readonly Finding[];
}

/** The visible state after a step. */
export interface Frame {
  readonly viewModel: ViewModel;
  /** The events of the step, in order. */
  readonly events: readonly Event[];
  /** Returns the sequence number of a message in `events`, which matches `MessageViewModel.number`. */
  readonly numberOf: (message: object) => number;
  /** The result of each command, keyed by line index. */
  readonly results: ReadonlyMap<number, LineResult>;
  readonly violation: ScenarioViolation | null;
}

/** A command that failed. */
export interface CommandFailure {
  /** The 1-based line number of the failed command in the script. */
  readonly line: number;
  readonly text: string;
  readonly reason: string;
}

const firstFrame: Frame = {
  viewModel: emptyViewModel,
  events: [],
  numberOf: () => 0,
  results: new Map(),
  violation: null,
};

export class Session {
  #lines: readonly ScriptLine[];
  #steps: readonly PlayStep[];
  /** The cached state after each step that has been played. Element `n` is the state after `n` steps. */
  #frames: Frame[] = [firstFrame];
  #cursor = 0;
  /** The simulation at the last cached frame, or null if it must be rebuilt by replaying the script. */
  #run: ScenarioRun | null = new ScenarioRun();
  #numbers = new MessageNumbers();
  #failure: CommandFailure | null = null;

  /** @throws ScriptError when the script is too long. */
  constructor(text: string) {
    ensure(
      text.length <= maxScriptCharacters,
      `the script has ${text.length} characters, but the limit is ${maxScriptCharacters}`,
    );
    this.#lines = parseScript('script', text).lines;
    this.#steps = stepsOf(this.#lines);
    this.#checkStepLimit();
  }

  get lines(): readonly ScriptLine[] {
    return this.#lines;
  }

  get steps(): readonly PlayStep[] {
    return this.#steps;
  }

  /** The number of steps played. */
  get cursor(): number {
    return this.#cursor;
  }

  get frame(): Frame {
    return this.#frames[this.#cursor] ?? firstFrame;
  }

  /** The last step played, or null before the first. */
  get step(): PlayStep | null {
    return this.#steps[this.#cursor - 1] ?? null;
  }

  get isAtEnd(): boolean {
    return this.#cursor >= this.#steps.length;
  }

  /** The error from the last `moveTo` or `act` call, or null if it succeeded. */
  get failure(): CommandFailure | null {
    return this.#failure;
  }

  /** The full text of the script, without trace output. */
  get text(): string {
    return `${this.#lines.map(({ text }) => text).join('\n')}\n`;
  }

  /** The results of the script lines played up to the current step, keyed by line index. */
  get results(): ReadonlyMap<number, LineResult> {
    const frames = this.#frames.slice(1, this.#cursor + 1);
    return new Map(frames.flatMap(({ results }) => [...results]));
  }

  /** The script up to the current step, with each command's trace output below it, as in a scenario file. */
  get trace(): string {
    const last = this.isAtEnd ? this.#lines.length - 1 : (this.step?.lines.at(-1) ?? -1);
    const { results } = this;
    const rows = this.#lines.slice(0, last + 1).flatMap(({ text }, at) => {
      const trace = results.get(at)?.trace ?? [];
      return [text, ...trace.map((row) => `  ${row}`)];
    });
    return `${rows.join('\n')}\n`;
  }

  /** Moves forward or back to step number `cursor`. Stops early if a step fails. */
  moveTo(cursor: number): void {
    this.#failure = null;
    const goal = Math.max(0, Math.min(cursor, this.#steps.length));
    const start = performance.now();
    while (this.#frames.length <= goal && this.#playNext()) {
      if (performance.now() - start > moveTimeoutMs) break;
    }
    this.#cursor = Math.min(goal, this.#frames.length - 1);
  }

  /**
   * Runs the user's commands after the current step, replacing the rest of the script. If a command fails, the session
   * is unchanged and `failure` holds the error.
   */
  act(...texts: readonly string[]): void {
    const before = { lines: this.#lines, steps: this.#steps, frames: [...this.#frames] };
    const cursor = this.#cursor;
    this.#failure = null;
    this.#truncateAtCursor();
    // An empty line keeps the commands out of a narrated step.
    const added = this.step?.narration.length ? ['', ...texts] : texts;
    this.#lines = [...this.#lines, ...added.map((text, at) => this.#lineOf(text, at))];
    this.#steps = stepsOf(this.#lines);
    const failure = this.#playAdded();
    if (failure === null) return;
    this.#lines = before.lines;
    this.#steps = before.steps;
    this.#frames = before.frames;
    this.#cursor = cursor;
    this.#run = null;
    this.#failure = failure;
  }

  /** Ticks all nodes until one of them acts. Returns false if none does within the tick limit. */
  tickUntilEvent(): boolean {
    if (this.frame.viewModel.nodes.length === 0) {
      this.act('tick');
      return true;
    }
    const run = this.#runAfter(this.#cursor);
    this.#run = null;
    const tick = parseLine('tick', 1).step;
    for (let count = 1; tick !== null && count <= maxWaitTicks; count++) {
      const { events, violation } = run.play(tick);
      if (events.length === 0 && violation === null) continue;
      this.act(count === 1 ? 'tick' : `tick ${count}`);
      return true;
    }
    return false;
  }

  /** Returns a node's explanation of the commit status of the entry at `index`. Empty while the node is down. */
  explain(id: string, index: number): readonly string[] {
    const { world } = this.#runAfter(this.#cursor);
    const node = world.isNode(id) ? world.node(id) : null;
    const explanation = node?.isUp ? node.raft.explain(asLogIndex(index)).split('\n') : [];
    if (!this.#isAtLastFrame) this.#run = null;
    return explanation;
  }

  /** Whether the current step is the furthest step that has been played. */
  get #isAtLastFrame(): boolean {
    return this.#cursor === this.#frames.length - 1;
  }

  #lineOf(text: string, at: number): ScriptLine {
    return parseLine(text, this.#lines.length + at + 1);
  }

  #playAdded(): CommandFailure | null {
    try {
      this.#checkStepLimit();
    } catch (error) {
      return { line: this.#lines.length, text: '', reason: reasonOf(error) };
    }
    while (this.#frames.length <= this.#steps.length && this.#playNext());
    this.#cursor = this.#frames.length - 1;
    return this.#failure;
  }

  #truncateAtCursor(): void {
    if (this.isAtEnd && this.#isAtLastFrame) return;
    const last = this.step?.lines.at(-1) ?? -1;
    this.#lines = this.#lines.slice(0, last + 1);
    this.#frames = this.#frames.slice(0, this.#cursor + 1);
    this.#run = null;
  }

  /** Plays the first step that has no cached frame yet. Returns false if that step fails or does not exist. */
  #playNext(): boolean {
    const played = this.#frames.length - 1;
    const step = this.#steps[played];
    if (step === undefined) return false;
    let at = step.lines[0] ?? 0;
    try {
      ensure(
        this.#frames.at(-1)?.violation === null,
        'the script cannot continue after an invariant violation',
      );
      const run = this.#runAfter(played);
      const results = new Map<number, LineResult>();
      const events: Event[] = [];
      let violation: ScenarioViolation | null = null;
      for (at of step.lines) {
        const command = this.#lines[at]?.step ?? null;
        if (command === null || (violation !== null && command.command !== 'expect')) continue;
        const result = run.play(command);
        results.set(at, result);
        events.push(...result.events);
        violation = result.violation;
      }
      const { numberOf } = this.#numbers;
      this.#numbers.add(run.world.network.sent);
      const viewModel = viewModelOf(run.world, numberOf);
      this.#frames.push({ viewModel, events, numberOf, results, violation });
      return true;
    } catch (error) {
      this.#run = null;
      const { text = '', step: failed } = this.#lines[at] ?? {};
      this.#failure = { line: failed?.line ?? at + 1, text, reason: reasonOf(error) };
      return false;
    }
  }

  /** Returns the simulation as it is after `played` steps, replaying the script if necessary. */
  #runAfter(played: number): ScenarioRun {
    if (this.#run !== null && played === this.#frames.length - 1) return this.#run;
    this.#run = new ScenarioRun();
    this.#numbers = new MessageNumbers();
    for (const step of this.#steps.slice(0, played)) {
      for (const at of step.lines) {
        const command = this.#lines[at]?.step;
        if (command) this.#run.play(command);
      }
      this.#numbers.add(this.#run.world.network.sent);
    }
    return this.#run;
  }

  #checkStepLimit(): void {
    const count = this.#steps.length;
    ensure(count <= maxSteps, `the script has ${count} steps, but the limit is ${maxSteps}`);
  }
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Assigns sequence numbers to messages, in send order. */
class MessageNumbers {
  readonly #numbers = new WeakMap<object, number>();
  #count = 0;
  #seen: readonly object[] = [];
  #seenCount = 0;

  /** Numbers the new messages in `sent`, the network's append-only send log. Each new cluster has a new send log. */
  add(sent: readonly object[]): void {
    if (sent !== this.#seen) this.#seenCount = 0;
    this.#seen = sent;
    for (const message of sent.slice(this.#seenCount)) {
      this.#numbers.set(message, ++this.#count);
    }
    this.#seenCount = sent.length;
  }

  readonly numberOf = (message: object): number => this.#numbers.get(message) ?? 0;
}
