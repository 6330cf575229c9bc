/** What a store tells its program: the log of its member, and warnings about options. */

import { messageOf } from '../../common/message-of.ts';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import type { LogLine, StoreOptions } from './options.ts';

/** Passes the lines of a member's log on, as the options say. */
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
      // No caller could catch it, so it would end the program.
      if (!hasFailed) process.emitWarning(`log of ${member} has thrown: ${messageOf(error)}`);
      hasFailed = true;
    }
  };
}

/** The risk of leaving each option unset. The store still starts, but is less safe than its program expects. */
const risks = {
  peers: 'this store is a cluster of its own, and each replica has its own keys, locks and leader',
  directory: 'all data is deleted when this store stops',
  rootPassword: 'no users are enabled, and a new store is open to everyone who reaches it',
  tls: 'nothing is encrypted, and everyone who reaches a peer address can change the data',
  backups: 'this store takes no backups',
} as const;

/** Warns of options that are written but have no value, as when an environment variable is not set. */
export function warnOfUnset(options: StoreOptions<unknown>, log: (line: string) => void): void {
  for (const option of Object.keys(risks) as (keyof typeof risks)[]) {
    const value = options[option];
    if (!(option in options) || (value !== undefined && value !== null)) continue;
    const msg = `the option ${option} of startStore is ${value}, so ${risks[option]}`;
    const remedy = `give it a value. If you want this, leave ${option} out`;
    process.emitWarning(`${msg}: ${remedy}`, { code: 'RAFTWRIGHT_UNSET_OPTION' });
    // The program may run with --no-warnings, or keep only its log.
    if (options.log)
      log(
        JSON.stringify({ level: 'warn', ts: new Date(timeOfDayMs()).toISOString(), msg, remedy }),
      );
  }
}
