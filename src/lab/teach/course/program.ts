/** The learner's program, as the grader sees it. docs/learn/course/wire.md describes the messages. */

import type { Message } from '../../check/wire/mistake.ts';
/** One process of the program. */
export interface NodeProcess {
  /**
   * Hands messages to the node, and waits until it has finished with each.
   *
   * @returns for each message, what the node has sent and saved because of it, in order
   * @throws RuleViolation when the process crashes, hangs, floods, or writes something other than a message
   */
  deliver(messages: readonly Message[]): Promise<Message[][]>;
  /** Kills the process. */
  stop(): Promise<void>;
}

export interface Program {
  /** Starts a new process, which waits for `init`. */
  start(): NodeProcess;
}
