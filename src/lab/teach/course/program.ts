/** The grader's interface to the student's program. docs/learn/course/wire.md describes the messages. */

import type { Message } from '../../check/wire/violation.ts';
/** One running process of the student's program, which acts as one Raft node. */
export interface NodeProcess {
  /**
   * Delivers messages to the node, and waits until it has handled all of them.
   *
   * @returns the node's output messages, including `save` messages, grouped by the input message that caused them
   * @throws RuleViolation when the process crashes, hangs, exceeds an output limit, or writes an invalid message
   */
  deliver(messages: readonly Message[]): Promise<Message[][]>;
  /** Kills the process. */
  stop(): Promise<void>;
}

export interface Program {
  /** Starts a new process, which waits for `init`. */
  start(): NodeProcess;
}
