/** What a person can do about an error of the operating system. */

/** The first that fits counts. Node.js puts the code into each message, and messages outlive their errors. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [
    /\bEADDRINUSE\b/,
    'stop the process that listens at this address ("ss -ltnp" shows it), or use another port',
  ],
  [/\bEADDRNOTAVAIL\b/, 'listen at an address that this machine has, or at 0.0.0.0'],
  [/\b(ENOTFOUND|EAI_AGAIN)\b/, 'correct the host name, or its entry in DNS or /etc/hosts'],
  [/\blisten EACCES\b/, 'use a port from 1024 on, or give the process CAP_NET_BIND_SERVICE'],
  [
    /\bEMFILE\b/,
    'raise the limit of open files of this process: "ulimit -n", or LimitNOFILE in systemd',
  ],
  [/\bENFILE\b/, 'raise the limit of open files of this machine: the sysctl fs.file-max'],
  [
    /\bENOSPC\b/,
    'enlarge the file system, or move files of other programs away ("df -h" and "df -i" show what is full). Keep all files of the data directory',
  ],
  [/\bEDQUOT\b/, 'raise the disk quota of the user of this process'],
  [/\bEFBIG\b/, 'raise the limit of the size of files: "ulimit -f", or LimitFSIZE in systemd'],
  [
    /\b(EACCES|EPERM)\b/,
    'give the user of this process access to this path ("namei -l" shows owners and modes), or run it as the owner',
  ],
  [
    /\bEROFS\b/,
    'mount the file system for writing. If it has become read-only by itself, "dmesg" says why',
  ],
  [/\bENOMEM\b/, 'give the process more memory'],
  [/\b(ENOTDIR|EISDIR|ELOOP|ENAMETOOLONG)\b/, 'correct the path'],
  [/\bEIO\b/, 'check the disk: "dmesg" shows its errors'],
];

/** The remedy for the error with this message, in lower case and without a full stop. Null if none is known. */
export const systemRemedy = (message: string): string | null =>
  remedies.find(([code]) => code.test(message))?.[1] ?? null;

/** The message, followed by its remedy if one is known and the message does not have it yet. */
export function withRemedy(message: string): string {
  const remedy = systemRemedy(message);
  return remedy === null || message.includes(remedy) ? message : `${message}. To go on, ${remedy}`;
}
