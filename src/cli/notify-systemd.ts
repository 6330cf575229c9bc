/**
 * Notifies systemd that a member is ready, for units with `Type=notify`. (sd_notify(3))
 *
 * The message is a datagram to a unix socket, and Node.js cannot create such a socket. Nor can a child send it: by
 * default systemd only accepts the main process, and the kernel reports the process that writes. So a child connects a
 * socket and passes it to this process, which writes to it.
 */

import { execFile, spawn } from 'node:child_process';
import { readlinkSync, writeSync } from 'node:fs';
import { readdir, readlink } from 'node:fs/promises';
import { promisify } from 'node:util';
import { messageOf } from '../common/message-of.ts';
import type { Log } from '../store/server/log/logger.ts';
import type { Problems } from '../store/server/log/problems.ts';

/*
 * Each script sends the socket, with its inode as the message, over the IPC channel at descriptor 3, and waits for the
 * end of its input. Node.js has no class for this socket, but keeps its descriptor while the channel is open.
 */

const python = String.raw`
import os, re, socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
s.connect(re.sub('^@', '\0', os.environ['NOTIFY_SOCKET']))
rights = socket.SOL_SOCKET, socket.SCM_RIGHTS, struct.pack('i', s.fileno())
channel = socket.socket(fileno=3)
channel.sendmsg([b'%d\n' % os.fstat(s.fileno()).st_ino], [rights])
sys.stdin.read()`;

/** Perl has no `sendmsg`, so this packs the structures of 64-bit Linux. The argument is the system call's number. */
const perl = String.raw`
use Socket qw(:DEFAULT SOCK_NONBLOCK);
socket(my $s, AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0) or die "$!\n";
connect($s, pack('Sa*', AF_UNIX, $ENV{NOTIFY_SOCKET} =~ s/^@/\0/r)) or die "$!\n";
my $line = (stat $s)[1] . "\n";
my $vector = pack('PQ', $line, length $line);
my $rights = pack('Qiiix4', 20, SOL_SOCKET, SCM_RIGHTS, fileno $s);
my $header = pack('x16PQPQx8', $vector, 1, $rights, length $rights);
syscall(0 + $ARGV[0], 3, $header, 0) > 0 or die "$!\n";
<STDIN>;`;

const sendmsgNumbers: { readonly [arch: string]: string } = { x64: '46', arm64: '211' };
const sendmsg = sendmsgNumbers[process.arch];

type Command = readonly [program: string, ...args: string[]];

/** Debian and Ubuntu always have Perl. Red Hat systems have Python, though on version 8 it is not in PATH. */
const socketHelpers: readonly Command[] = [
  ['python3', '-IS', '-c', python],
  ['/usr/libexec/platform-python', '-IS', '-c', python],
  ...(sendmsg === undefined ? [] : [['perl', '-e', perl, sendmsg] as const]),
];

/** How long a child may run, in milliseconds. */
const timeout = 60_000;

/** Sends `READY=1` if `NOTIFY_SOCKET` is set. A failure is reported to `problems`. */
export async function notifySystemd(problems: Pick<Problems, 'note'>, log: Log): Promise<void> {
  if (!process.env['NOTIFY_SOCKET']) return;
  const failures: string[] = [];
  const works = (program: string, attempt: Promise<unknown>): Promise<boolean> =>
    attempt.then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        const failure = error.code === 'ENOENT' ? 'not found' : lastLine(messageOf(error));
        failures.push(`${program}: ${failure}`);
        return false;
      },
    );
  const notified = (): void => log('info', 'successfully notified init daemon');
  for (const helper of socketHelpers)
    if (await works(helper[0], sendWith(helper))) return notified();
  const tool = 'systemd-notify';
  const isSent = await works(tool, promisify(execFile)(tool, ['--ready'], { timeout }));
  // Only root may send on behalf of another process.
  if (isSent && process.getuid?.() === 0) return notified();
  if (isSent)
    failures.push(`${tool}: sent the message, but systemd accepts it only with NotifyAccess=all`);
  problems.note('notify', {
    what: 'systemd may not know that this member is ready',
    cause: failures.join('; '),
    remedy:
      'check NOTIFY_SOCKET. Install python3 or perl, or set NotifyAccess=all or Type=simple in the unit',
  });
}

const lastLine = (text: string): string => text.trim().split('\n').at(-1) ?? '';

async function sendWith([program, ...args]: Command): Promise<void> {
  // The option `timeout` would keep this process alive until it expires, if the program is missing.
  const signal = AbortSignal.timeout(timeout);
  const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'pipe', 'ipc'], signal });
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  try {
    const inode = await new Promise((resolve, reject) => {
      child.on('message', resolve).on('error', reject);
      child.on('close', (status, killedBy) =>
        reject(new Error(stderr || `exited with ${killedBy ?? status}`)),
      );
    });
    await writeTo(`socket:[${inode}]`, 'READY=1');
  } finally {
    child.stdin?.destroy();
  }
}

/** @throws Error if the file is not open in this process */
async function writeTo(file: string, text: string): Promise<void> {
  for (const name of await readdir('/proc/self/fd')) {
    const path = `/proc/self/fd/${name}`;
    if ((await readlink(path).catch(() => null)) !== file) continue;
    // Check and write in one turn: when the child ends, another file may get the descriptor.
    if (readlinkSync(path) === file) return void writeSync(Number(name), text);
  }
  throw new Error('no socket was received from the helper process');
}
