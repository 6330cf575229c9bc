/** Determines this process's memory limit. */

import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';

/**
 * The lower of the machine's memory and the limit of the process's own cgroup, in bytes. V8 derives its heap size from
 * this value.
 */
export const ownMemoryLimit = (): number =>
  Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

/** Like `ownMemoryLimit`, but also considers ancestor cgroups, such as a systemd slice. */
export const memoryLimit = (): number => Math.min(ownMemoryLimit(), cgroupLimit(textOf));

/** cgroup v2 and v1, identified by their lines in /proc/self/cgroup. (cgroups(7)) */
const hierarchies = [
  { line: /^0::(.*)$/m, root: '/sys/fs/cgroup', files: ['memory.max', 'memory.high'] },
  {
    line: /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m,
    root: '/sys/fs/cgroup/memory',
    // memory.stat also covers the parent groups that a container cannot see.
    files: ['memory.limit_in_bytes', 'memory.stat'],
  },
];

/**
 * The lowest memory limit of the process's cgroup and its ancestors, in bytes. Infinite if there is none.
 *
 * @param read returns a file's text, which is empty if the file cannot be read
 */
export function cgroupLimit(read: (path: string) => string): number {
  const membership = read('/proc/self/cgroup');
  const paths = hierarchies.flatMap(({ line, root, files }) => {
    const [, group] = line.exec(membership) ?? [];
    // A cgroup under /.. is outside the process's namespace, so the visible cgroups are not its ancestors.
    if (group === undefined || group.startsWith('/..')) return [];
    return withAncestors(group).flatMap((it) => files.map((file) => posix.join(root, it, file)));
  });
  return Math.min(...paths.map((path) => limitIn(read(path))));
}

const withAncestors = (group: string): string[] =>
  group.split('/').map((_, at, names) => names.slice(0, at + 1).join('/'));

function limitIn(text: string): number {
  const [, bytes] = /^(?:hierarchical_memory_limit )?(\d+)$/m.exec(text) ?? [];
  return Number(bytes) || Number.POSITIVE_INFINITY;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
