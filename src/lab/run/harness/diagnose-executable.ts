/**
 * Diagnoses why a node program cannot start, by inspecting its file. The OS errors are misleading: a missing
 * interpreter is reported as "no such file", and a file in an unknown format is run as a shell script.
 */

import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readSync,
  statSync,
} from 'node:fs';
import { basename, isAbsolute, join } from 'node:path';
import { isWindows } from '../../../common/is-windows.ts';

/** Returns a sentence that explains why the program cannot start, or null if no problem is found. */
export function diagnoseExecutable(path: string): string | null {
  const problem = diagnoseFile(path);
  if (problem !== null) return `${path} ${problem}.`;
  const head = readPart(path, 0, 4096);
  if (head.length === 0) return `${path} is empty.`;
  const format = formats.find(({ magic }) => head.subarray(0, magic.length).equals(magic));
  if (format?.platform === process.platform) return null;
  if (format !== undefined)
    return `${path} is ${format.name}, but this platform is ${process.platform}.`;
  if (isWindows()) return `${path} is not a Windows executable. Use Linux, for example in WSL.`;
  const why = head.subarray(0, 4).equals(elfMagic)
    ? diagnoseElf(path, head)
    : diagnoseShebang(head);
  return why === null ? null : `${path} ${why}.`;
}

function diagnoseFile(path: string): string | null {
  if (!existsSync(path)) return 'does not exist';
  if (!statSync(path).isFile()) return 'is not a file';
  return isAllowed(path, constants.X_OK) ? null : 'is not executable (chmod +x)';
}

function isAllowed(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}

function readPart(path: string, offset: number, length: number): Buffer {
  if (!isAllowed(path, constants.R_OK)) return Buffer.from('unreadable');
  const file = openSync(path, 'r');
  try {
    const buffer = Buffer.alloc(length);
    return buffer.subarray(0, readSync(file, buffer, 0, length, offset));
  } finally {
    closeSync(file);
  }
}

const elfMagic = Buffer.from('\x7fELF', 'latin1');

/** Executable formats besides ELF. */
const formats = [
  { magic: 'MZ', name: 'a Windows executable', platform: 'win32' },
  { magic: '\xcf\xfa\xed\xfe', name: 'a macOS executable', platform: 'darwin' },
  {
    magic: '\xca\xfe\xba\xbe',
    name: 'a macOS executable or a Java class file',
    platform: 'darwin',
  },
].map(({ magic, ...rest }) => ({ magic: Buffer.from(magic, 'latin1'), ...rest }));

/** Values of `e_machine` in ELF, with the names that Node.js uses. */
const machines: ReadonlyMap<number, string> = new Map([
  [3, 'ia32'],
  [8, 'mips'],
  [21, 'ppc64'],
  [22, 's390x'],
  [40, 'arm'],
  [62, 'x64'],
  [183, 'arm64'],
  [243, 'riscv64'],
  [258, 'loong64'],
]);

/** Detects a binary for another CPU, or with a missing loader. */
function diagnoseElf(path: string, head: Buffer): string | null {
  // ELF header offsets: 4 is the class (2 means 64-bit), 5 is the byte order (1 means little-endian), 18 is e_machine.
  if (head.length < 64 || head[5] !== 1) return null;
  const machine = machines.get(head.readUInt16LE(18)) ?? 'another CPU architecture';
  const runsHere = machine === process.arch || (machine === 'ia32' && process.arch === 'x64');
  if (!runsHere) return `was built for ${machine}, but this machine is ${process.arch}`;
  const loader = head[4] === 2 ? loaderOf(path, head) : null;
  if (loader === null || loader === '' || existsSync(loader)) return null;
  return `requires the loader ${loader}, which does not exist: it was built for a different C library`;
}

/** Returns the path of a 64-bit ELF program's dynamic loader, or null if it has none. */
function loaderOf(path: string, head: Buffer): string | null {
  // The offset, entry size and entry count of the program header table: e_phoff, e_phentsize and e_phnum.
  const [start, size, count] = [
    Number(head.readBigUInt64LE(32)),
    head.readUInt16LE(54),
    head.readUInt16LE(56),
  ];
  for (let at = start; at < start + count * size && at + 40 <= head.length; at += size) {
    // Type 3 is PT_INTERP, whose p_offset and p_filesz locate the loader's path.
    if (head.readUInt32LE(at) !== 3) continue;
    const offset = Number(head.readBigUInt64LE(at + 8));
    const length = Number(head.readBigUInt64LE(at + 32));
    return readPart(path, offset, Math.min(length, 4096)).toString().replace(/\0.*$/s, '');
  }
  return null;
}

/** Checks the `#!` line of a script. */
function diagnoseShebang(head: Buffer): string | null {
  const text = head.toString('utf8');
  if (/^[\uFEFF\s]+#!/.test(text)) {
    return 'has whitespace or a byte order mark before its "#!", so it is run by /bin/sh';
  }
  const line = /^#!([^\n]*)/.exec(text)?.[1];
  if (line === undefined) {
    return 'does not begin with "#!" and the path of its interpreter, so it is run by /bin/sh';
  }
  const [, interpreter = '', argument = ''] =
    /^[ \t]*([^ \t]*)[ \t]*(.*?)[ \t]*$/s.exec(line) ?? [];
  const shebang = JSON.stringify(`#!${line}`);
  if (line.endsWith('\r') && (argument === '' || isEnv(interpreter))) {
    return `begins with ${shebang}: the file has Windows line endings, so the "\\r" becomes part of the interpreter name`;
  }
  if (!isAbsolute(interpreter))
    return `begins with ${shebang}, which is not the path of an interpreter`;
  const problem = diagnoseFile(interpreter);
  if (problem !== null) return `begins with ${shebang}, but ${interpreter} ${problem}`;
  const missing = isEnv(interpreter) ? diagnoseEnvArgument(argument) : null;
  return missing === null ? null : `begins with ${shebang}, but ${missing}`;
}

function isEnv(interpreter: string): boolean {
  return basename(interpreter) === 'env';
}

/**
 * Checks a `#!/usr/bin/env` line. Returns why `env` would not find the interpreter, or null. Linux passes
 * everything after `env` as a single argument, whereas macOS splits it at whitespace (`exec_shell_imgact` in XNU).
 */
function diagnoseEnvArgument(argument: string): string | null {
  const isSplit = process.platform === 'darwin' || /^(-[a-zA-Z]*S|--split-string=?)/.test(argument);
  if (!isSplit && /^[^-=\s][^=\s]*\s/.test(argument)) {
    return `env looks for a program named ${JSON.stringify(argument)}: to pass arguments, use "env -S"`;
  }
  const words = argument.replace(/^(-[a-zA-Z]*S|--split-string=?)/, '').split(/\s+/);
  const program = words.find((word) => word !== '' && !word.startsWith('-') && !word.includes('='));
  if (program === undefined || program.includes('/')) {
    return program === undefined || existsSync(program) ? null : `${program} does not exist`;
  }
  const directories = (process.env['PATH'] ?? '').split(':');
  const isFound = directories.some((directory) => diagnoseFile(join(directory, program)) === null);
  return isFound ? null : `${program} is not in PATH`;
}
