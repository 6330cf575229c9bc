/** Suggested remedies for operating system errors. */

import { os } from './node-os.ts';
import { phrase, type Text } from './phrase.ts';
import { isError } from './realm.ts';

const dnsRemedy = 'correct the host name, or its entry in DNS or /etc/hosts';
const accessRemedy =
  'grant this process\'s user access to this path ("namei -l" shows owners and modes), or run the process as the owner';
const diskRemedy = 'check the disk: "dmesg" shows its errors';
const pathRemedy = 'correct the path';

const remedies: { readonly [code: string]: string } = {
  EADDRINUSE:
    'stop the process that is listening on this address ("ss -ltnp" shows it), or use another port',
  EADDRNOTAVAIL: "listen on one of this machine's addresses, or on 0.0.0.0",
  ENOTFOUND: dnsRemedy,
  EAI_AGAIN: dnsRemedy,
  EMFILE: 'raise the limit of open files of this process: "ulimit -n", or LimitNOFILE in systemd',
  ENFILE: 'raise the limit of open files of this machine: the sysctl fs.file-max',
  ENOSPC:
    'enlarge the file system, or move other programs\' files elsewhere ("df -h" and "df -i" show what is full). Keep all files in the data directory',
  EDQUOT: "raise the disk quota of this process's user",
  EFBIG: 'raise the file size limit: "ulimit -f", or LimitFSIZE in systemd',
  EACCES: accessRemedy,
  EPERM: accessRemedy,
  EROFS:
    'remount the file system read-write. If it became read-only unexpectedly, "dmesg" shows why',
  ENOMEM: 'give the process more memory',
  ENOTDIR: pathRemedy,
  EISDIR: pathRemedy,
  ELOOP: pathRemedy,
  ENAMETOOLONG: pathRemedy,
  EIO: diskRemedy,
  EBADMSG: diskRemedy,
  EUCLEAN: diskRemedy,
  ESTALE: 'check the file server, and mount the file system again',
};

/** Finds the error of a system call in `error` or its causes. */
export function systemErrorOf(
  error: unknown,
  seen: readonly Error[] = [],
): NodeJS.ErrnoException | null {
  if (!isError(error) || seen.includes(error)) return null;
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  return syscall !== undefined || /^E[A-Z\d]+$/.test(String(code))
    ? error
    : systemErrorOf(error.cause, [...seen, error]);
}

/** How Node.js reports an errno that libuv has no name for, such as EDQUOT. The form depends on the call. */
const unnamedCode = /^(Unknown system error -\d+|UNKNOWN)$/;
const unnamedText =
  /(Unknown system error -\d+): \1|Unknown system error -\d+|\bUNKNOWN\b(: unknown error)?/g;

/** Node.js lacks Linux's EUCLEAN, with which ext4 and XFS report corruption. */
const errnos = Object.entries({ ...os?.constants.errno, EUCLEAN: 117 });

const descriptions: { readonly [code: string]: string } = {
  EDQUOT: 'disk quota exceeded',
  ESTALE: 'stale file handle',
  EBADMSG: 'bad message',
  EUCLEAN: 'structure needs cleaning',
};

/** The name of an errno that libuv has no name for. Null for all other errors. */
function missingCodeOf(error: unknown): string | null {
  const { code = '', errno } = systemErrorOf(error) ?? {};
  if (!unnamedCode.test(code)) return null;
  return errnos.find(([, number]) => -number === errno)?.[0] ?? null;
}

/** The code of a failed system call, such as `EMFILE`, from `error` or its causes; otherwise null. */
export function systemCodeOf(error: unknown): string | null {
  return missingCodeOf(error) ?? systemErrorOf(error)?.code ?? null;
}

/**
 * In `text`, which is the message or stack of `error`, replaces a phrase such as "Unknown system error -122" with the
 * name of the errno.
 */
export function withErrnoName(text: string, error: unknown): string {
  const code = missingCodeOf(error);
  if (code === null) return text;
  return text.replace(unnamedText, code in descriptions ? `${code}: ${descriptions[code]}` : code);
}

/** Returns advice on fixing a system error, in lower case and without a full stop, or null if there is none. */
export function systemRemedy(error: unknown): string | null {
  const code = systemCodeOf(error) ?? '';
  if (code === 'EACCES' && systemErrorOf(error)?.syscall === 'listen') {
    return 'use a port of 1024 or above, or give the process CAP_NET_BIND_SERVICE';
  }
  return remedies[code] ?? null;
}

/** Appends recovery advice to an error message, if there is any for the underlying system error. */
export function withRemedy(text: Text, error: unknown): Text {
  const remedy = systemRemedy(error);
  return remedy === null ? text : phrase`${text}. To recover, ${remedy}`;
}
