/** One node of the cluster: its process, its clock, its disk, and its undelivered messages. */

import type { RecordedMessage } from '../../../check/wire/journal.ts';
import type { Message } from '../../../check/wire/violation.ts';
import { Rng } from '../../../model/rng.ts';
import type { NodeProcess, Program } from '../program.ts';

export const tickMs = 10;

export class Member {
  readonly name: string;
  /** The node does nothing before this time, because it is down or paused. */
  suspendedUntilMs = 0;
  /** Messages that have arrived but have not yet been delivered to the node's process. */
  inbox: RecordedMessage[] = [];
  readonly #names: readonly string[];
  readonly #program: Program;
  readonly #rng: Rng;
  #process: NodeProcess | null = null;
  #saved: object = {};
  #startedMs = 0;
  #lastTickMs = 0;

  constructor(name: string, names: readonly string[], program: Program, seed: number) {
    this.name = name;
    this.#names = names;
    this.#program = program;
    this.#rng = new Rng(seed);
  }

  get isUp(): boolean {
    return this.#process !== null;
  }

  /**
   * Starts the process if necessary, and delivers its ticks and then its messages. After a pause it receives every
   * missed tick, because a program may count ticks.
   *
   * @returns the node's output, and the number of input messages
   * @throws RuleViolation as `deliver` does
   */
  async step(nowMs: number): Promise<{ readonly output: Message[]; readonly inputCount: number }> {
    const input: Message[] = [];
    if (this.#process === null) {
      this.#process = this.#program.start();
      this.#startedMs = nowMs;
      this.#lastTickMs = nowMs;
      input.push(this.#init());
    }
    while (this.#lastTickMs < nowMs) {
      this.#lastTickMs += tickMs;
      const body = { type: 'tick', now: this.#lastTickMs - this.#startedMs };
      input.push({ src: 'clock', dest: this.name, body });
    }
    for (const { message } of this.inbox.splice(0)) input.push(message);
    return { output: (await this.#process.deliver(input)).flat(), inputCount: input.length };
  }

  save(state: object): void {
    this.#saved = { ...this.#saved, ...state };
  }

  /** Kills the node's process and drops its undelivered messages. Its persisted state is kept. */
  async stop(): Promise<void> {
    const process = this.#process;
    this.#process = null;
    this.inbox = [];
    await process?.stop();
  }

  #init(): Message {
    const body = {
      type: 'init',
      msg_id: 1,
      node_id: this.name,
      node_ids: this.#names,
      virtual_time: true,
      seed: this.#rng.seed(),
      saved: this.#saved,
    };
    return { src: 'c0', dest: this.name, body };
  }
}
