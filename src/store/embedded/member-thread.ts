/**
 * Runs a member in its own worker thread, isolated from the host program's event loop, timers and uncaught errors.
 * Terminating the thread is equivalent to a crash.
 */

import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { backgroundIo, sharedBudget } from '../../common/background-io.ts';
import { messageOf } from '../../common/message-of.ts';
import { systemCodeOf } from '../../common/system-remedy.ts';
import { systemTimers } from '../../common/system-timers.ts';
import type {
  LogLevel,
  MemberAccess,
  ThreadData,
  ThreadMessage,
  ThreadRequest,
} from './messages.ts';

export interface MemberThreadOptions extends ThreadData {
  readonly onLog: (line: string, level: LogLevel) => void;
}

/** Creates an error with a `code`. docs/store/in-your-program.md lists the codes. */
export const codedError = (
  code: string,
  message: string,
  options?: { readonly cause: unknown },
): Error => Object.assign(new Error(message, options), { code });

/** How long to wait for the worker thread to exit after its member has closed. A hung system call blocks the exit. */
const exitTimeoutMs = 1000;

export class MemberThread {
  /**
   * Resolves when the member is listening. If it cannot start, rejects with a TypeError for an invalid flag, or else
   * with an error that has a `code`.
   */
  readonly listening: Promise<MemberAccess>;
  /** Resolves when this member is ready, so that a rolling restart can proceed. Rejects if it stops first. */
  readonly ready: Promise<void>;
  /** Resolves when the thread has ended, with the reason if it was a failure. */
  readonly ended: Promise<string | null>;
  readonly #worker: Worker;
  /** The response callbacks of the pending requests, in order. */
  readonly #waiting: ((isTrue: boolean) => void)[] = [];
  #state: 'starting' | 'running' | 'ended' = 'starting';

  constructor({ onLog, ...data }: MemberThreadOptions) {
    const workerData = { ...data, ...sharedBudget };
    // Do not inherit the host's Node.js flags, such as --input-type or a loader, which do not apply to this code.
    const worker = new Worker(workerScriptPath(), { workerData, execArgv: [] });
    this.#worker = worker;
    const { threadId } = worker;
    worker.on('exit', () => backgroundIo.releaseAll(threadId));
    let failure: Error | null = null;
    const on = <Kind extends ThreadMessage['kind']>(
      kind: Kind,
      handle: (report: Extract<ThreadMessage, { kind: Kind }>) => void,
    ): void => void worker.on('message', (report) => report.kind === kind && handle(report));
    on('log', ({ line, level }) => onLog(line, level));
    on('answer', ({ isTrue }) => this.#waiting.shift()?.(isTrue));
    on('wrongFlag', ({ message }) => (failure = new TypeError(message)));
    on('failed', ({ code, message }) => (failure = codedError(code, message)));
    worker.on('error', (error: Error) => (failure = threadError(error)));
    this.ended = new Promise((resolve) => {
      const end = (): void => {
        this.#state = 'ended';
        for (const respond of this.#waiting.splice(0)) respond(false);
        resolve(failure?.message ?? null);
      };
      worker.on('exit', end);
      on('closed', () => worker.once('exit', systemTimers.after(exitTimeoutMs, end)));
    });
    const unlessEnded = <Value>(
      wait: (resolve: (value: Value) => void) => void,
    ): Promise<Value> => {
      const promise = new Promise<Value>((resolve, reject) => {
        wait(resolve);
        void this.ended.then(() =>
          reject(failure ?? codedError('STOPPED', 'the member has stopped')),
        );
      });
      // Avoid an unhandled rejection if nobody awaits the promise.
      promise.catch(() => {});
      return promise;
    };
    this.listening = unlessEnded((resolve) =>
      on('listening', ({ access }) => {
        this.#state = 'running';
        resolve(access);
      }),
    );
    this.ready = unlessEnded((resolve) => on('ready', () => resolve()));
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  /** Whether this member is the leader, as confirmed by a quorum. */
  isLeader(): Promise<boolean> {
    return this.#request({ kind: 'leads' });
  }

  /** Cuts this member's network links to the members in `from`, and restores its links to all others. */
  async cut(from: readonly string[]): Promise<void> {
    await this.#request({ kind: 'cut', from });
  }

  /**
   * Stops gracefully: transfers leadership, and finishes open calls.
   *
   * @param waitMs the timeout for each of these two steps. Default: as in `raftwright serve`
   */
  async stop(waitMs?: number): Promise<void> {
    // Do not wait for startup: a member may search for its cluster indefinitely.
    if (this.#state === 'starting') return this.kill();
    await this.#request({ kind: 'stop', waitMs });
    await this.ended;
  }

  /** Ends the member at once, as a crash does. */
  async kill(): Promise<void> {
    void this.#worker.terminate();
    await this.ended;
  }

  #request(request: ThreadRequest): Promise<boolean> {
    if (this.hasEnded) return Promise.resolve(false);
    this.#worker.postMessage(request);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

const bundledMessage =
  "the member's worker script is missing. A bundler must treat raftwright as external";

function workerScriptPath(): string {
  try {
    return fileURLToPath(new URL('../thread/member-thread.ts', import.meta.url));
  } catch (cause) {
    // A CommonJS bundle has no import.meta.url, and webpack's publicPath may be an HTTP URL.
    throw codedError('BUNDLED', `${bundledMessage} (${messageOf(cause)})`, { cause });
  }
}

function threadError(cause: NodeJS.ErrnoException): Error {
  return cause.code?.endsWith('MODULE_NOT_FOUND')
    ? codedError('BUNDLED', `${bundledMessage} (${messageOf(cause)})`, { cause })
    : codedError(systemCodeOf(cause) ?? 'FAILED', messageOf(cause), { cause });
}
