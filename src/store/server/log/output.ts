/**
 * Writes lines to an output that may be full, closed or stalled. It never waits and never throws. Lines that the output
 * does not take wait in memory, up to a limit. Later ones are counted and dropped.
 */

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { messageOf } from '../../../common/message-of.ts';
import { ifStillRunning } from '../../../common/timers.ts';

export interface OutputOptions {
  /** Returns how many of the bytes it has written, or throws. */
  readonly write: (bytes: Uint8Array) => number;
  /** Calls `retry` after a short time. */
  readonly later: (retry: () => void) => void;
  /** The line that reports lost lines. */
  readonly lossLine: (count: number, cause: string) => string;
}

/** The most bytes that wait for the output. */
export const maxWaitingBytes: number = 256 * 1024;

/** How soon a write is tried again, in milliseconds. */
const retryMs = 100;

export class Output {
  readonly #options: OutputOptions;
  /** Each character is one byte. The first line may be written in part. */
  readonly #waiting: string[] = [];
  #waitingBytes = 0;
  #lostCount = 0;
  #fault: string | null = null;
  #isRetryDue = false;

  constructor(options: OutputOptions) {
    this.#options = options;
  }

  /** Why lines wait or are lost; null if all are written. */
  get fault(): string | null {
    return this.#fault;
  }

  /** @param line without its newline */
  write(line: string): void {
    // The output may work again, and this line may be the last of the process.
    this.#flush();
    if (this.#waitingBytes >= maxWaitingBytes || this.#lostCount > 0) this.#lostCount++;
    else this.#add(line);
    if (this.#fault === null) this.#flush();
  }

  #add(line: string): void {
    const bytes = Buffer.from(`${line}\n`).toString('latin1');
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  #flush(): void {
    const { write, lossLine } = this.#options;
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      let written: number;
      try {
        written = write(Buffer.from(first, 'latin1'));
      } catch (error) {
        const isStalled = (error as NodeJS.ErrnoException).code === 'EAGAIN';
        return this.#retry(isStalled ? 'its reader has stopped reading' : messageOf(error));
      }
      if (written === 0) return this.#retry('it does not accept data');
      this.#waitingBytes -= written;
      if (written < first.length) this.#waiting[0] = first.slice(written);
      else this.#waiting.shift();
      if (this.#waiting.length === 0 && this.#lostCount > 0) {
        this.#add(lossLine(this.#lostCount, this.#fault ?? ''));
        this.#lostCount = 0;
      }
    }
    this.#fault = null;
  }

  #retry(fault: string): void {
    this.#fault = fault;
    if (this.#isRetryDue) return;
    this.#isRetryDue = true;
    this.#options.later(() => {
      this.#isRetryDue = false;
      this.#flush();
    });
  }
}

/** The stdout or stderr of this process. */
export function standardOutput(
  name: 'stdout' | 'stderr',
  lossLine: OutputOptions['lossLine'],
): Output {
  // Creating the stream makes a socket non-blocking. Node.js writes its own warnings to stderr.
  const { fd } = process[name].on('error', () => {});
  const own = withoutBlocking(fd);
  return new Output({
    write: (bytes) => writeSync(own, bytes),
    later: (retry) => ifStillRunning(retryMs, retry),
    lossLine,
  });
}

/**
 * Opens a terminal or a pipe again. Node.js waits for terminals, and each process that shares the descriptor of a pipe
 * can make it blocking.
 */
function withoutBlocking(fd: number): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    const mayStall = isatty(fd) || fstatSync(fd).isFIFO();
    return mayStall ? openSync(`/dev/fd/${fd}`, O_WRONLY | O_NONBLOCK | O_NOCTTY) : fd;
  } catch {
    // The output belongs to another user, or has no reader.
    return fd;
  }
}
