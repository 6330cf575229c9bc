/** Adds the remedy to the reason why a member cannot start, or has stopped. */

import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy, withRemedy } from '../../../common/system-remedy.ts';
import { EngineFault } from '../../../lsm/index.ts';
import { StoreRefusal } from '../../../storage/index.ts';

/** @param directory the data directory */
export function withAdvice(error: unknown, directory: string): string {
  // The operator needs the same advice for a damaged table as for a damaged log.
  if (error instanceof EngineFault && error.problem !== 'closed') {
    return new StoreRefusal(error.problem, error.where, error.what, directory).message;
  }
  const message = messageOf(error);
  // If a fault has stopped a running member, only its text is available.
  const isOfTable = systemRemedy(message) === null && /\d\.table\b/.test(message);
  const verify = `"raftwright wal verify ${directory}" says whether the file is damaged, and what to do`;
  return isOfTable ? `${message}. ${verify}` : withRemedy(message);
}
