/** Runs the student's program as child processes. */

import type { Message } from '../../check/wire/violation.ts';
import { ChildProcess, type ProcessOptions } from './child-process.ts';
import type { NodeProcess, Program } from './program.ts';

/** The maximum number of input messages that are recorded per process for `lastInput`. */
const maxKeptMessages = 10_000;

export class ChildProgram implements Program {
  readonly #options: ProcessOptions;
  readonly #running = new Set<ChildProcess>();
  #lastInput: readonly Message[] = [];
  /** A process spawned in advance, because startup takes longer than most checks. */
  #spare: ChildProcess | null = null;
  /**
   * Whether any process has responded yet. Until then, no process is spawned in advance, because a crash at startup
   * would race with the delivery of its first message.
   */
  #hasResponded = false;

  constructor(options: ProcessOptions) {
    this.#options = options;
  }

  /** The input of the most recently used process, or an empty list if it exceeded `maxKeptMessages`. */
  get lastInput(): readonly Message[] {
    return this.#lastInput.length <= maxKeptMessages ? this.#lastInput : [];
  }

  start(): NodeProcess {
    const child = this.#spare ?? this.#spawn();
    this.#spare = this.#hasResponded ? this.#spawn() : null;
    const input: Message[] = [];
    return {
      deliver: async (messages) => {
        for (const message of messages) if (input.length <= maxKeptMessages) input.push(message);
        this.#lastInput = input;
        const outputs = await child.deliver(messages);
        this.#hasResponded = true;
        return outputs;
      },
      stop: () => {
        this.#running.delete(child);
        return child.stop();
      },
    };
  }

  /** Kills all processes at once, and resolves when they have exited. */
  async stop(): Promise<void> {
    const stopped = [...this.#running].map((child) => child.stop());
    this.#running.clear();
    this.#spare = null;
    await Promise.all(stopped);
  }

  #spawn(): ChildProcess {
    const child = new ChildProcess(this.#options);
    this.#running.add(child);
    return child;
  }
}
