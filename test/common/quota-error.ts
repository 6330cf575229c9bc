import { constants } from 'node:os';

/** The error that Node.js throws for EDQUOT, an errno for which libuv has no name. */
export function quotaError(syscall: string): NodeJS.ErrnoException {
  const errno = -constants.errno.EDQUOT;
  const code = `Unknown system error ${errno}`;
  return Object.assign(new Error(`${code}: ${code}, ${syscall}`), { errno, code, syscall });
}
