/** Runs one process of the student's program, with limits on its response time and output. */

import { type Line, LineReader } from '../../../maelstrom/lines.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Message } from '../../check/wire/violation.ts';
import { RuleViolation } from '../../check/wire/violation.ts';
import { excerpt, violationInLine } from '../../check/wire/wire-line.ts';
import * as rules from '../../check/wire/wire-rules.ts';
import { WireValidator } from '../../check/wire/wire-validator.ts';
import { type Command, readLines, Subprocess } from '../../run/process/subprocess.ts';
import type { NodeProcess } from './program.ts';

export interface ProcessOptions {
  readonly command: Command;
  readonly clock: Clock;
  /** The time limit for one message, after which the node is considered hung. */
  readonly hangSeconds: number;
  /** Called once if the node takes longer than `slowSeconds` to handle one message. */
  readonly onSlow: (node: string) => void;
  readonly onStderr: ((node: string, line: string) => void) | null;
}

const megabyte = 1024 * 1024;
const maxLineBytes = 4 * megabyte;
/** The output limit per input message. */
const maxLines = 10_000;
/** Limits the total stdout of one process, because the grader may keep all of a node's output in memory. */
const maxStdoutBytes = 128 * megabyte;
/** The maximum stderr output during one call to `deliver`. */
const maxStderrBytes = 32 * megabyte;
const keptStderrBytes = 4096;
const slowSeconds = 3;
/** How long to wait for remaining output after the process exits or its stdin is closed. */
const graceSeconds = 2;

const env = {
  ...process.env,
  // Keep Python's stdout buffered, so that the grader notices a program that forgets to flush.
  PYTHONUNBUFFERED: undefined,
  // Makes the order of Python's sets repeatable.
  PYTHONHASHSEED: '0',
  // Loading extra CA certificates more than doubles the startup time of Node.js, and the student's program needs none.
  NODE_EXTRA_CA_CERTS: undefined,
};

interface Delivery {
  readonly messages: readonly Message[];
  /** The output for each message that the node has finished handling. */
  readonly outputs: Message[][];
  readonly resolve: (outputs: Message[][]) => void;
  readonly reject: (violation: RuleViolation) => void;
}

export class ChildProcess implements NodeProcess {
  readonly #options: ProcessOptions;
  readonly #process: Subprocess;
  readonly #wire = new WireValidator();
  readonly #lines = new LineReader(maxLineBytes, (line) => this.#onLine(line));
  readonly #cancelTimer: Cancel;
  #name = 'the node';
  #delivery: Delivery | null = null;
  /** The output so far for the current input message. */
  #output: Message[] = [];
  /** The number of `sync` requests that the node has answered. It equals the `msg_id` of the last answered request. */
  #syncCount = 0;
  #stdoutBytes = 0;
  #lineBytes = 0;
  #stderrBytes = 0;
  #lastStderr = '';
  /**
   * How long the grader has waited for the node. Counts timer callbacks rather than wall-clock time, so that the node
   * does not appear hung after the grader itself was suspended.
   */
  #waitedSeconds = 0;
  /** Set when the node times out. `unfinished` is its incomplete output line. */
  #hang: { readonly unfinished: string; isFlushed: boolean } | null = null;
  #exitDescription: string | null = null;
  #violation: RuleViolation | null = null;
  #isStopped = false;

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#process = new Subprocess({ ...options.command, env });
    const { stdout, stderr } = this.#process.pipes;
    stdout.on('data', (chunk: Buffer) => this.#onStdout(chunk));
    stderr.on('data', (chunk: Buffer) => this.#onStderr(chunk));
    const { onStderr } = options;
    if (onStderr !== null)
      readLines(stderr, keptStderrBytes, ({ text }) => onStderr(this.#name, text));
    void this.#process.exited.then(({ description }) => {
      this.#exitDescription = description;
      this.#waitedSeconds = 0;
    });
    void this.#process.closed.then(() => this.#failOnExitOrHang());
    this.#cancelTimer = options.clock.every(1000, () => this.#onSecond());
  }

  deliver(messages: readonly Message[]): Promise<Message[][]> {
    if (this.#violation !== null) return Promise.reject(this.#violation);
    if (this.#delivery !== null || this.#isStopped) throw new Error('the node is busy or stopped');
    if (messages.length === 0) return Promise.resolve([]);
    let text = '';
    for (const [at, message] of messages.entries()) {
      this.#wire.recordInput(message);
      if (message.body.type === 'init') this.#name = message.dest;
      const body = { type: 'sync', msg_id: this.#syncCount + at + 1 };
      const sync = { src: 'grader', dest: message.dest, body };
      text += `${JSON.stringify(message)}\n${JSON.stringify(sync)}\n`;
    }
    this.#stderrBytes = 0;
    this.#process.pipes.stdin.write(text);
    return new Promise((resolve, reject) => {
      this.#delivery = { messages, outputs: [], resolve, reject };
    });
  }

  /** Kills the process. The promise of a pending delivery never settles. */
  async stop(): Promise<void> {
    // Saves time on Windows: the subprocesses of an idle node exit by themselves when their stdin closes.
    if (this.#delivery === null) this.#process.signal('SIGKILL');
    else this.#process.kill();
    this.#isStopped = true;
    this.#cancelTimer();
    // Close the pipes explicitly: a subprocess that left the process group survives the kill and may keep them open.
    for (const pipe of this.#process.child.stdio) pipe?.destroy();
    await this.#process.exited;
  }

  #fail(violation: RuleViolation): void {
    if (this.#isStopped) return;
    this.#violation = violation;
    this.#delivery?.reject(violation);
    void this.stop();
  }

  /** Quotes the current input message, for use in an error message. */
  get #currentInputText(): string {
    const message = this.#delivery?.messages[this.#delivery.outputs.length];
    return message === undefined ? '' : `\nIt was handling:\n  ${excerpt(JSON.stringify(message))}`;
  }

  get #stderrTailText(): string {
    const lines = this.#lastStderr.trimEnd().split(/\r?\n/).slice(-20);
    if (lines.join('') === '') return '\nIt wrote nothing to stderr.';
    return `\nThe end of its stderr:\n${lines.map((line) => `  ${excerpt(line)}`).join('\n')}`;
  }

  #onStdout(chunk: Buffer): void {
    const end = chunk.lastIndexOf('\n');
    this.#lineBytes = end < 0 ? this.#lineBytes + chunk.length : chunk.length - end;
    this.#stdoutBytes += chunk.length;
    this.#lines.push(chunk);
    if (this.#lineBytes > maxLineBytes) this.#failLongLine(this.#lines.unfinished);
    else if (this.#stdoutBytes > maxStdoutBytes) {
      this.#failFlood(`${maxStdoutBytes / megabyte} MB on stdout since its start`);
    }
  }

  #onStderr(chunk: Buffer): void {
    const text = chunk.subarray(-keptStderrBytes).toString();
    this.#lastStderr = (this.#lastStderr + text).slice(-keptStderrBytes);
    this.#stderrBytes += chunk.length;
    if (this.#stderrBytes <= maxStderrBytes) return;
    this.#failFlood(`${maxStderrBytes / megabyte} MB on stderr`, this.#stderrTailText);
  }

  #onLine(line: Line): void {
    if (this.#isStopped) return;
    if (this.#hang !== null) {
      this.#hang.isFlushed ||= line.text.includes('sync_ok');
    } else if (line.kind === 'text') {
      try {
        this.#onMessage(this.#wire.read(line.text), line.text);
      } catch (error) {
        if (!(error instanceof RuleViolation)) throw error;
        this.#fail(error);
      }
    } else if (line.fault === 'not UTF-8') {
      this.#fail(
        violationInLine(line.text, rules.jsonLines, 'JSON in UTF-8', 'bytes that are not UTF-8'),
      );
    } else this.#failLongLine(line.text);
  }

  #onMessage(message: Message, line: string): void {
    const delivery = this.#delivery;
    const isSync = message.body.type === 'sync_ok';
    if (isSync && (delivery === null || message.body['in_reply_to'] !== this.#syncCount + 1)) {
      const expected = `one sync_ok for each sync, in order; the next sync_ok must have "in_reply_to": ${this.#syncCount + 1}`;
      throw violationInLine(line, rules.answerSync, expected, 'an unexpected sync_ok');
    }
    if (delivery === null) {
      const actual = 'a message after sync_ok, probably from a timer or another thread';
      throw violationInLine(
        line,
        rules.ticksOnly,
        'sync_ok is the last line until the next input',
        actual,
      );
    }
    if (!isSync) {
      if (this.#output.push(message) <= maxLines) return;
      return this.#failFlood(`${maxLines} messages`, `\nThe last one:\n  ${excerpt(line)}`);
    }
    this.#syncCount++;
    this.#waitedSeconds = 0;
    delivery.outputs.push(this.#output);
    this.#output = [];
    if (delivery.outputs.length < delivery.messages.length) return;
    this.#delivery = null;
    delivery.resolve(delivery.outputs);
  }

  #failLongLine(text: string): void {
    const expected = `a newline after at most ${maxLineBytes / megabyte} MB`;
    this.#fail(violationInLine(text, rules.noFlood, expected, 'a longer line'));
  }

  #failFlood(amount: string, sample = ''): void {
    const actual = `${this.#name} wrote more than ${amount}.${this.#currentInputText}${sample}`;
    this.#fail(new RuleViolation(rules.noFlood, 'a few lines, and then sync_ok', actual));
  }

  #onSecond(): void {
    if (this.#delivery === null && this.#exitDescription === null) return;
    const waited = ++this.#waitedSeconds;
    if (this.#exitDescription !== null || this.#hang !== null) {
      if (waited > graceSeconds) this.#failOnExitOrHang();
    } else if (waited > this.#options.hangSeconds) {
      // Close stdin to diagnose the hang: the program may then flush buffered output, exit, or remain stuck.
      this.#hang = { unfinished: this.#lines.unfinished, isFlushed: false };
      this.#waitedSeconds = 0;
      this.#process.pipes.stdin.end();
    } else if (waited === slowSeconds + 1) this.#options.onSlow(this.#name);
  }

  #failOnExitOrHang(): void {
    if (this.#isStopped) return;
    if (this.#hang !== null) return this.#fail(this.#diagnoseHang(this.#hang));
    const actual = `${this.#name} ${this.#exitDescription}.${this.#currentInputText}${this.#stderrTailText}`;
    this.#fail(new RuleViolation(rules.keepRunning, 'the node keeps reading its input', actual));
  }

  #diagnoseHang(hang: { readonly unfinished: string; readonly isFlushed: boolean }): RuleViolation {
    const timeoutText = `no sync_ok from ${this.#name} for ${this.#options.hangSeconds} s`;
    const expected = 'sync_ok as soon as the node has handled a message';
    if (hang.isFlushed) {
      const actual = `${timeoutText}. It arrived only after stdin was closed, so either stdout is not flushed, or the program waits for more input than one line.`;
      return new RuleViolation(rules.flushOutput, expected, actual);
    }
    const unfinished = hang.unfinished || this.#lines.unfinished;
    if (unfinished !== '') {
      const actual = 'text without a newline after it';
      return violationInLine(unfinished, rules.flushOutput, 'a newline after each message', actual);
    }
    const cause =
      this.#exitDescription === null
        ? 'It did not exit when stdin was closed: it is in an infinite loop, or blocked.'
        : 'It exited when stdin was closed, so it was waiting for input: it does not answer sync, does not flush stdout, or waits for a response inside a handler.';
    const actual = `${timeoutText}. ${cause}${this.#currentInputText}${this.#stderrTailText}`;
    return new RuleViolation(rules.answerSync, expected, actual);
  }
}
