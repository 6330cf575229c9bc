import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { Registry } from './registry.ts';

/**
 * Registers the standard `process_*` metrics that all Prometheus clients export ("Writing client libraries: Process
 * metrics"). Values that the OS does not provide are omitted.
 *
 * @param procPath this process's directory in /proc. If the default does not exist, as on macOS, /dev/fd and `ulimit`
 * are used instead.
 */
export function registerProcessFamilies(registry: Registry, procPath = '/proc/self'): void {
  const lacksProc = procPath === '/proc/self' && !existsSync(procPath);
  registry.collectCounter(
    {
      name: 'process_cpu_seconds_total',
      help: 'CPU time spent in user and system mode, in seconds.',
      unit: 'seconds',
    },
    () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  );
  registry.collectGauge(
    {
      name: 'process_resident_memory_bytes',
      help: 'Resident memory size, in bytes.',
      unit: 'bytes',
    },
    () => process.memoryUsage.rss(),
  );
  registry.collectGauge(
    {
      name: 'process_start_time_seconds',
      help: 'When the process started, in seconds since the Unix epoch.',
      unit: 'seconds',
    },
    () => performance.timeOrigin / 1e3,
  );
  registry.collectGauge(
    { name: 'process_open_fds', help: 'Number of open file descriptors.' },
    () => countOpenFiles(lacksProc ? '/dev' : procPath),
  );
  registry.collectGauge(
    { name: 'process_max_fds', help: 'Maximum number of open file descriptors.' },
    () => (lacksProc ? openFilesLimitByShell() : readOpenFilesLimit(procPath)),
  );
}

function countOpenFiles(procPath: string): number | undefined {
  try {
    return readdirSync(`${procPath}/fd`).length - 1; // the directory itself was open while it was read
  } catch {
    return undefined;
  }
}

/**
 * Reads the soft (enforced) limit on open files from /proc. Returns undefined if it is unlimited or unreadable.
 */
function readOpenFilesLimit(procPath: string): number | undefined {
  try {
    const soft = /^Max open files +(\d+)/m.exec(readFileSync(`${procPath}/limits`, 'utf8'))?.[1];
    return soft === undefined ? undefined : Number(soft);
  } catch {
    return undefined;
  }
}

/** The output of `ulimit -n`. It is cached, because obtaining it spawns a shell. */
let ulimitOutput: string | undefined;

function openFilesLimitByShell(): number | undefined {
  try {
    const { spawnSync } = process.getBuiltinModule('node:child_process');
    ulimitOutput ??= spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' }).stdout ?? '';
  } catch {
    // The permission model of Node.js may forbid child processes.
  }
  return Number(ulimitOutput) || undefined;
}
