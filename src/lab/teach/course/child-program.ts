/** The learner's program as processes of the operating system. */

import type { Message } from '../../check/wire/mistake.ts';
import { ChildProcess, type ProcessOptions } from './child-process.ts';
import type { NodeProcess, Program } from './program.ts';

/** The input of a process is kept up to this many messages. */
const maxKeptMessages = 10_000;

export class ChildProgram implements Program {
  readonly #options: ProcessOptions;
  readonly #running = new Set<ChildProcess>();
  #lastInput: readonly Message[] = [];
  /** A process started in advance, because a start takes longer than most scenes. */
  #spare: ChildProcess | null = null;
  /** A program that fails at its start gets no spare: the failure would race with the first message. */
  #hasAnswered = false;

  constructor(options: ProcessOptions) {
    this.#options = options;
  }

  /** All input of the process that got the last message; empty if that was too much. */
  get lastInput(): readonly Message[] {
    return this.#lastInput.length <= maxKeptMessages ? this.#lastInput : [];
  }

  start(): NodeProcess {
    const child = this.#spare ?? this.#spawn();
    this.#spare = this.#hasAnswered ? this.#spawn() : null;
    const input: Message[] = [];
    return {
      deliver: async (messages) => {
        for (const message of messages) if (input.length <= maxKeptMessages) input.push(message);
        this.#lastInput = input;
        const outputs = await child.deliver(messages);
        this.#hasAnswered = true;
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
