/** Makes system calls of a running process fail, with strace. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { Child } from '../../../support/process.ts';

/** With Yama, only root may trace a process that is not its child. */
const scope = '/proc/sys/kernel/yama/ptrace_scope';
const mayTrace =
  process.getuid?.() === 0 || !existsSync(scope) || Number(readFileSync(scope, 'utf8')) === 0;

/** Why this machine cannot inject errors, or false if it can. */
export const skip: string | false =
  !(process.platform === 'linux' && mayTrace) && 'it needs root and Linux';

interface Fault {
  /** The system calls that fail. */
  readonly names: readonly string[];
  readonly error: string;
  /** If not empty, only calls on these files fail. */
  readonly paths: readonly string[];
}

export class Injection {
  readonly #target: Child;
  readonly #error: string;
  readonly #strace: Child;

  constructor(target: Child, { names, error, paths }: Fault) {
    this.#target = target;
    this.#error = error;
    const set = names.map((name) => `?${name}`).join();
    this.#strace = new Child('strace', [
      ...['-f', '-p', `${target.process.pid}`],
      ...['-e', `trace=${set}`, '-e', `inject=${set}:error=${error}`],
      ...paths.flatMap((path) => ['-P', path]),
    ]);
  }

  /** Resolves when strace has attached, and is injecting errors. */
  attached(): Promise<void> {
    return this.#strace.until(({ stderr }) => stderr.includes('attached'));
  }

  /** Resolves when a call has failed. */
  async hit(): Promise<void> {
    const injectedError = RegExp(`${this.#error} .*\\(INJECTED\\)`);
    await this.#strace
      .until(({ stderr }) => injectedError.test(stderr))
      .catch(async () => assert.match((await this.#strace.ended).stderr, injectedError));
  }

  /**
   * Stops injecting errors. strace invalidates a system call on entry, and sets the error on exit. If it detached in
   * between, the call would fail with ENOSYS, so the process is paused while strace detaches.
   */
  async end(): Promise<void> {
    this.#signal('SIGSTOP');
    // If the process exits instead, strace exits too.
    await this.#strace.until(() => this.#isPaused()).catch(() => {});
    // On SIGTERM, strace can wait for ever to detach from a process that is exiting.
    this.#strace.process.kill('SIGKILL');
    await this.#strace.ended;
    this.#signal('SIGCONT');
  }

  #isPaused(): boolean {
    const threads = readdirSync(`/proc/${this.#target.process.pid}/task`);
    return this.#strace.stderr.split('stopped by SIGSTOP').length - 1 >= threads.length;
  }

  /**
   * Avoids `ChildProcess.kill`, which sets `killed`. Tests use that flag to distinguish their own kills from crashes.
   */
  #signal(signal: NodeJS.Signals): void {
    const { pid, exitCode, signalCode } = this.#target.process;
    if (pid !== undefined && exitCode === null && signalCode === null) process.kill(pid, signal);
  }
}
