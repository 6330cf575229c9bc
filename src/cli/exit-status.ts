import { messageOf } from '../common/message-of.ts';

/** The exit statuses of the commands. They are the same as Maelstrom's. */
export const exitStatus = {
  valid: 0,
  invalid: 1,
  unknown: 2,
  /** The command line, or a file that it names, is not valid. */
  usage: 254,
  /** The command could not finish, because a node under test exited or because of a bug in this program. */
  crashed: 255,
} as const;

/** The exit status of `raftwright ctl doctor` for each verdict, following the convention of Nagios plugins. */
export const doctorStatus = { well: 0, attention: 1, broken: 2, unknown: 3 } as const;

/** The command line, or a file that it names, is not valid. The message says what and why. */
export class UsageError extends Error {
  override readonly name: string = 'UsageError';
}

/** Runs `action`. Any error becomes a UsageError with the message `<context>: <its message>`. */
export function orUsageError<Result>(context: string, action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    throw new UsageError(`${context}: ${messageOf(error)}`);
  }
}
