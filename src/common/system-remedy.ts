/** What a person can do about an error of the operating system. */

import { constants } from 'node:os';
import { phrase, type Text } from './phrase.ts';
import { isError } from './realm.ts';

const ofName = 'correct the host name, or its entry in DNS or /etc/hosts';
const ofAccess =
  'give the user of this process access to this path ("namei -l" shows owners and modes), or run it as the owner';
const ofPath = 'correct the path';

const remedies: { readonly [code: string]: string } = {
  EADDRINUSE:
    'stop the process that listens at this address ("ss -ltnp" shows it), or use another port',
  EADDRNOTAVAIL: 'listen at an address that this machine has, or at 0.0.0.0',
  ENOTFOUND: ofName,
  EAI_AGAIN: ofName,
  EMFILE: 'raise the limit of open files of this process: "ulimit -n", or LimitNOFILE in systemd',
  ENFILE: 'raise the limit of open files of this machine: the sysctl fs.file-max',
  ENOSPC:
    'enlarge the file system, or move files of other programs away ("df -h" and "df -i" show what is full). Keep all files of the data directory',
  EDQUOT: 'raise the disk quota of the user of this process',
  EFBIG: 'raise the limit of the size of files: "ulimit -f", or LimitFSIZE in systemd',
  EACCES: ofAccess,
  EPERM: ofAccess,
  EROFS:
    'mount the file system for writing. If it has become read-only by itself, "dmesg" says why',
  ENOMEM: 'give the process more memory',
  ENOTDIR: ofPath,
  EISDIR: ofPath,
  ELOOP: ofPath,
  ENAMETOOLONG: ofPath,
  EIO: 'check the disk: "dmesg" shows its errors',
};

/** Finds the error of a system call in `error` or its causes. */
export function systemErrorOf(error: unknown): NodeJS.ErrnoException | null {
  if (!isError(error)) return null;
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  return syscall !== undefined || /^E[A-Z\d]+$/.test(code) ? error : systemErrorOf(error.cause);
}

/** The code of a failed system call, such as `EMFILE`, also if that has caused the error; otherwise null. */
export function systemCodeOf(error: unknown): string | null {
  const { code = null, errno } = systemErrorOf(error) ?? {};
  // libuv has no name for EDQUOT. On Linux, the code is "Unknown system error -122" or "UNKNOWN", depending on the call.
  return errno === -constants.errno.EDQUOT ? 'EDQUOT' : code;
}

/** The remedy for an error or its cause, in lower case and without a full stop. Null if none is known. */
export function systemRemedy(error: unknown): string | null {
  const code = systemCodeOf(error) ?? '';
  if (code === 'EACCES' && systemErrorOf(error)?.syscall === 'listen') {
    return 'use a port from 1024 on, or give the process CAP_NET_BIND_SERVICE';
  }
  return remedies[code] ?? null;
}

/** The text of an error, followed by its remedy if one is known. */
export function withRemedy(text: Text, error: unknown): Text {
  const remedy = systemRemedy(error);
  return remedy === null ? text : phrase`${text}. To go on, ${remedy}`;
}
