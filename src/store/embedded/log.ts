/** Forwards an embedded member's log to the host program, and warns about unset options. */

import { messageOf } from '../../common/message-of.ts';
import { timeOfDayMs } from '../../common/time-of-day.ts';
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

/** For each option, the warning text that describes the consequence of accidentally leaving it unset. */
const risks = {
  peers:
    'this store is a single-member cluster, so each replica of your application has its own keys, locks and leader',
  directory: 'all data is deleted when this store stops',
  rootPassword: 'authentication is not enabled, and a new store is open to anyone who can reach it',
  tls: 'nothing is encrypted, and anyone who can reach a peer address can change the data',
  backups: 'this store takes no backups',
} as const;

/** Warns about options that are present but undefined or null, as when an environment variable is not set. */
export function warnAboutUnsetOptions(
  options: StoreOptions<unknown>,
  log: (line: string) => void,
): void {
  for (const option of Object.keys(risks) as (keyof typeof risks)[]) {
    const value = options[option];
    if (!(option in options) || (value !== undefined && value !== null)) continue;
    const msg = `the option ${option} of startStore is ${value}, so ${risks[option]}`;
    const remedy = `give it a value. If this is intended, leave ${option} out`;
    process.emitWarning(`${msg}: ${remedy}`, { code: 'RAFTWRIGHT_UNSET_OPTION' });
    // Also log the warning, because process warnings may be disabled with --no-warnings, or not be recorded.
    if (options.log)
      log(
        JSON.stringify({ level: 'warn', ts: new Date(timeOfDayMs()).toISOString(), msg, remedy }),
      );
  }
}
