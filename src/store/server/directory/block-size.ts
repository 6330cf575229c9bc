/**
 * Determines the unit in which `statfs` counts blocks. On Linux, the unit is `f_frsize`, which Node.js reports only
 * with libuv 1.52 or newer. `f_bsize` is the optimal transfer size, which may differ: both are large on ZFS and NFS,
 * but on virtiofs `f_frsize` is 4 KiB and `f_bsize` is 1 MiB. (libuv#4983)
 */

import { execFileSync } from 'node:child_process';
import type { StatsFs } from 'node:fs';

const typicalBlockBytes = 4096;

/** The file system type of FUSE, which includes virtiofs. (statfs(2)) */
const fuseMagic = 0x65735546;

const cache = new Map<string, number>();

/**
 * Returns the block size for a `statfs` result. If `bsize` is unusually large, the first call runs `stat`
 * synchronously.
 */
export function blockBytesOf(
  path: string,
  { type, bsize, frsize }: Pick<StatsFs, 'type' | 'bsize'> & { readonly frsize?: number },
): number {
  if (frsize) return frsize;
  if (bsize <= typicalBlockBytes || process.platform !== 'linux') return bsize;
  const key = `${type} ${bsize} ${path}`;
  const bytes =
    cache.get(key) ?? blockBytesFromStat(path) ?? (type === fuseMagic ? typicalBlockBytes : bsize);
  cache.set(key, bytes);
  return bytes;
}

/** Gets the block size from the program `stat`. Null if that fails, as in an image without it. */
function blockBytesFromStat(path: string): number | null {
  try {
    const options = { stdio: 'pipe', timeout: 2000, killSignal: 'SIGKILL' } as const;
    return Number(execFileSync('stat', ['-f', '-c', '%S', '--', path], options)) || null;
  } catch {
    return null;
  }
}
