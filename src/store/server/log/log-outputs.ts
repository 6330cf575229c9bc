/** The log's destinations. A failing destination blocks neither the member nor the other destinations. */

import { existsSync, fstatSync, write } from 'node:fs';
import { promisify } from 'node:util';
import { AuxiliaryVolume } from '../../../common/auxiliary-volume.ts';
import { messageOf } from '../../../common/message-of.ts';
import { type Clock, realClock } from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import { LineFile, type OpenFile, openFile, unopened } from './line-file.ts';
import { type LogFormat, type LogLevel, lineOf } from './logger.ts';
import { type OutputOptions, standardOutput } from './output.ts';
import { type Rotation, Rotator } from './rotation.ts';

export interface LogOutputOptions {
  /** `stdout`, `stderr`, `systemd/journal`, or the absolute path of a file. */
  readonly logOutputs: readonly string[];
  readonly logFormat: LogFormat;
  /** Null disables rotation: files grow unless another program rotates them. */
  readonly logRotation: Rotation | null;
}

export interface LogOutput {
  /** Writes a log line. Never blocks and never throws. */
  write(line: string, level: LogLevel): void;
  /** Why lines are being buffered or dropped; null if all have been written. */
  readonly fault: string | null;
  /** Flushes buffered lines to files synchronously, before the process exits. Never throws. */
  flushNow(): void;
  /** Flushes buffered lines to files, unless they stall, and closes them. Never rejects. */
  close(): Promise<void>;
}

type LossLine = OutputOptions['lossLine'];

/** @throws Error that names the flag, when a file cannot be opened */
export async function openLogOutputs(
  { logOutputs, logFormat, logRotation }: LogOutputOptions,
  clock: Clock = realClock,
): Promise<LogOutput> {
  const lossLine: LossLine = (lost, cause) =>
    lineOf(logFormat, 'error', 'log lines were lost', { lost, cause });
  const outputs: LogOutput[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(outputs.map((output) => output.close()));
  };
  try {
    for (const name of logOutputs) {
      if (name === 'stdout' || name === 'stderr' || name === 'systemd/journal') {
        const file = redirectedFile(name === 'stdout' ? 1 : 2);
        outputs.push(file ? toFile(file, null, clock, lossLine) : toStream(name, lossLine));
      } else {
        // As in etcd, the directory is created and the file is made private only if rotation is enabled.
        const file = await openFile(name, logRotation ? 0o600 : 0o666, logRotation !== null);
        outputs.push(toFile(file, logRotation, clock, lossLine));
      }
    }
  } catch (error) {
    await close();
    const remedy = 'specify a writable file in an existing directory';
    throw new Error(`cannot open --log-outputs (${messageOf(error)}): ${remedy}`);
  }
  return {
    write(line, level) {
      for (const output of outputs) output.write(line, level);
    },
    get fault() {
      const at = outputs.findIndex(({ fault }) => fault !== null);
      return at < 0 ? null : `${logOutputs[at]}: ${outputs[at]?.fault}`;
    },
    flushNow() {
      for (const output of outputs) output.flushNow();
    },
    close,
  };
}

/** The priorities of syslog, which the journal reads from the start of a line: see sd-daemon(3). */
const priorities = { debug: 7, info: 6, warn: 4, error: 3, panic: 2, fatal: 2 } as const;

/**
 * Logs to stdout or stderr. `systemd/journal` uses stderr, which systemd connects to the journal, because Node.js
 * cannot use the journal's socket.
 */
function toStream(name: 'stdout' | 'stderr' | 'systemd/journal', lossLine: LossLine): LogOutput {
  const output = standardOutput(name === 'stdout' ? name : 'stderr', lossLine);
  const hasPriorities = name === 'systemd/journal' && isJournal(2);
  return {
    write: (line, level) => output.write(hasPriorities ? `<${priorities[level]}>${line}` : line),
    get fault() {
      return output.fault;
    },
    flushNow() {},
    close: async () => {},
  };
}

/** Whether the descriptor is connected to the journal: see `$JOURNAL_STREAM` in systemd.exec(5). */
function isJournal(fd: number): boolean {
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`;
}

/** Returns the regular file to which stdout or stderr is redirected, if any. Such a file has no non-blocking mode. */
function redirectedFile(fd: number): OpenFile | null {
  const [stats, path] = [fstatSync(fd), `/proc/self/fd/${fd}`];
  if (!stats.isFile() || !existsSync(path)) return null;
  // Ignore stderr errors, which occur if Node.js prints a warning while the disk is full.
  process.stderr.on('error', () => {});
  const handle: OpenFile['handle'] = {
    ...unopened.handle,
    fd,
    write: (bytes, offset) => promisify(write)(fd, bytes, offset),
  };
  return {
    volume: new AuxiliaryVolume(path),
    mode: 0,
    handle,
    stats,
    hasPartialLine: false,
    hasSyncFallback: true,
  };
}

function toFile(
  opened: OpenFile,
  rotation: Rotation | null,
  clock: Clock,
  lossLine: LossLine,
): LogOutput {
  const rotator = rotation && new Rotator(opened.volume.path, rotation);
  const timers = new TimerScope(clock);
  let fault: string | null = null;
  let loss: { count: number; readonly cause: string } | null = null;
  let closing: Promise<void> | null = null;
  const markLoss = (): void => {
    if (loss === null || file.isFull) return;
    file.add(lossLine(loss.count, loss.cause));
    loss = null;
  };
  const file = new LineFile({
    file: opened,
    clock: timers,
    report(error) {
      fault = error ? messageOf(error) : null;
      markLoss();
    },
    beforeGrowth: rotator?.beforeGrowth,
  });
  return {
    write(line) {
      markLoss();
      if (!file.isFull) return file.add(line);
      loss ??= { count: 0, cause: fault ?? 'writes to the log file are too slow' };
      loss.count++;
    },
    get fault() {
      return fault ?? rotator?.fault ?? null;
    },
    flushNow: () => file.flushNow(),
    close: () => {
      closing ??= file.close().then(() => timers.end());
      return closing;
    },
  };
}
