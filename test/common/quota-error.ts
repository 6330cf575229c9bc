import { constants } from 'node:os';

/** The error that Node.js gives for EDQUOT, which libuv has no name for. */
export function quotaError(syscall: string): NodeJS.ErrnoException {
  const errno = -constants.errno.EDQUOT;
  const code = `Unknown system error ${errno}`;
  return Object.assign(new Error(`${code}: ${code}, ${syscall}`), { errno, code, syscall });
}
