/**
 * Writes lines to an output that may be full, closed or stalled, without ever blocking or throwing. Lines that cannot
 * be written are buffered up to a limit. Further lines are counted and dropped.
 */

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { messageOf } from '../../../common/message-of.ts';
import { afterUnref } from '../../../common/timers.ts';

export interface OutputOptions {
  /** Writes some or all of the bytes, and returns the number written. May throw. */
  readonly write: (bytes: Uint8Array) => number;
  /** Calls `retry` after a short time. */
  readonly later: (retry: () => void) => void;
  /** The line that reports lost lines. */
  readonly lossLine: (count: number, cause: string) => string;
}

/** The maximum number of buffered bytes. */
export const maxBufferedBytes: number = 256 * 1024;

/** How soon a write is tried again, in milliseconds. */
const retryMs = 100;

export class Output {
  readonly #options: OutputOptions;
  /** The buffered lines as latin1 byte strings. The first may be the remainder of a partially written line. */
  readonly #waiting: string[] = [];
  #waitingBytes = 0;
  #lostCount = 0;
  #fault: string | null = null;
  #isRetryDue = false;

  constructor(options: OutputOptions) {
    this.#options = options;
  }

  /** Why lines are being buffered or dropped; null if all have been written. */
  get fault(): string | null {
    return this.#fault;
  }

  /** @param line without its newline */
  write(line: string): void {
    // Retry now rather than on the timer: the output may have recovered, and the process may be about to exit.
    this.#flush();
    if (this.#waitingBytes >= maxBufferedBytes || this.#lostCount > 0) this.#lostCount++;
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
        return this.#retry(
          isStalled ? 'the consumer of the log output has stopped reading' : messageOf(error),
        );
      }
      if (written === 0) return this.#retry('the log output does not accept data');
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
  // If stdout or stderr is a socket, accessing the stream puts it in non-blocking mode. The error handler ignores
  // failures to write Node.js's own warnings.
  const { fd } = process[name].on('error', () => {});
  const nonBlockingFd = reopenNonBlocking(fd);
  return new Output({
    write: (bytes) => writeSync(nonBlockingFd, bytes),
    later: (retry) => afterUnref(retryMs, retry),
    lossLine,
  });
}

/**
 * Reopens a terminal or pipe in non-blocking mode. Node.js writes to terminals synchronously, and any process that
 * shares a pipe's descriptor can make it blocking.
 */
function reopenNonBlocking(fd: number): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    const mayStall = isatty(fd) || fstatSync(fd).isFIFO();
    return mayStall ? openSync(`/dev/fd/${fd}`, O_WRONLY | O_NONBLOCK | O_NOCTTY) : fd;
  } catch {
    // The output belongs to another user, or has no reader.
    return fd;
  }
}
