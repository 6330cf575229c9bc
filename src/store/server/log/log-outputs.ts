/** The places to which the log goes. One that fails holds up neither the member nor the others. */

import { fstatSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import { type Clock, realClock } from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import { LineFile, openFile } from './line-file.ts';
import { type LogFormat, type LogLevel, lineOf } from './logger.ts';
import { type OutputOptions, standardOutput } from './output.ts';
import { type Rotation, Rotator } from './rotation.ts';

export interface LogOutputOptions {
  /** `stdout`, `stderr`, `systemd/journal`, or the absolute path of a file. */
  readonly logOutputs: readonly string[];
  readonly logFormat: LogFormat;
  /** Null: files grow, unless another program rotates them. */
  readonly logRotation: Rotation | null;
}

export interface LogOutput {
  /** Never waits and never throws. */
  write(line: string, level: LogLevel): void;
  /** Why lines wait or are lost; null if all are written. */
  readonly fault: string | null;
  /** Writes what waits for a file in this thread, for a process that exits next. Never throws. */
  flushNow(): void;
  /** Writes what waits for a file, unless it stalls. Never rejects. */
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
      const isStream = name === 'stdout' || name === 'stderr' || name === 'systemd/journal';
      outputs.push(
        isStream ? toStream(name, lossLine) : await toFile(name, logRotation, clock, lossLine),
      );
    }
  } catch (error) {
    await close();
    const remedy = 'name a file that this user may write, in a directory that exists';
    throw new Error(`--log-outputs cannot be opened (${messageOf(error)}): ${remedy}`);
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

/** Node.js cannot send to the journal's own socket, but systemd connects stderr to the journal. */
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

/** See `$JOURNAL_STREAM` in systemd.exec(5). */
function isJournal(fd: number): boolean {
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`;
}

async function toFile(
  path: string,
  rotation: Rotation | null,
  clock: Clock,
  lossLine: LossLine,
): Promise<LogOutput> {
  // As in etcd, only a rotated file gets its directory, and is private.
  if (rotation !== null) await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  const opened = await openFile(path, rotation === null ? 0o666 : 0o600);
  const rotator = rotation && new Rotator(path, rotation);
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
      fault = error?.message ?? null;
      markLoss();
    },
    beforeGrowth: rotator?.beforeGrowth,
  });
  return {
    write(line) {
      markLoss();
      if (!file.isFull) return file.add(line);
      loss ??= { count: 0, cause: fault ?? 'the file is too slow' };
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
