/** Forwards an embedded member's log to the host program. */

import { messageOf } from '../../common/message-of.ts';
import type { LogLine, StoreOptions } from './options.ts';

/**
 * Returns a function that passes a member's log lines to the `log` callback. Without that callback, a persistent store
 * logs to stderr, and a temporary store logs nothing.
 */
export function logOf(
  { log }: StoreOptions<unknown>,
  member: string,
  isTemporary: boolean,
): (line: string) => void {
  let hasFailed = false;
  return async (text) => {
    if (!log && isTemporary) return;
    if (!log) return console.error('%s', text);
    try {
      await log({ ...JSON.parse(text), member } satisfies LogLine);
    } catch (error) {
      // Do not rethrow: no caller could catch the error, so it would crash the program.
      if (!hasFailed)
        process.emitWarning(`the log callback of ${member} threw: ${messageOf(error)}`);
      hasFailed = true;
    }
  };
}
