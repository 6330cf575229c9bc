/**
 * One incarnation of a node in the harness: a child process that is driven through stdin and stdout, as
 * under Maelstrom.
 */

import { createWriteStream } from 'node:fs';
import { tmpdir } from 'node:os';
import { type Json, parseJson } from '../../../machine/json.ts';
import { type Line, LineReader } from '../../../maelstrom/lines.ts';
import type { MaelstromMessage } from '../../../maelstrom/message.ts';
import { type Envelope, ReceiverGone } from '../../model/network/maelstrom-network.ts';
import { type Pipes, readLines, Subprocess } from '../process/subprocess.ts';
import { envelopeProblem } from './envelope-check.ts';
import { textOf } from './envelope-text.ts';
import type { RecentOutput } from './unanswered.ts';

export interface NodeProcessOptions {
  readonly name: string;
  /** The path of the program; PATH is not searched. */
  readonly bin: string;
  readonly args: readonly string[];
  /** Environment variables for the node, in addition to those inherited from the harness. */
  readonly env: { readonly [name: string]: string };
  /** The file to which the stderr of the process is appended. */
  readonly logFile: string;
  /**
   * Called for each message that the node prints. `text` is its JSON without the opening brace, or empty if it must be
   * serialized again.
   */
  readonly onMessage: (message: MaelstromMessage, text: string) => void;
  /**
   * Called when the node prints a line that is not a valid message, or replies to a client that has been replaced
   * (`isLate`). The node's later output is ignored.
   */
  readonly onBadLine: (problem: string, line: string, isLate: boolean) => void;
  /** Called with any extra text that follows the first message on a line. That text is ignored. */
  readonly onTrailingText: (text: string) => void;
  /** Called when the process exits unexpectedly, with a description such as `exited with status 3`. */
  readonly onCrash: (exit: string) => void;
  readonly onStderrLine: (line: string) => void;
  /** Called with each chunk of stdout. Reading pauses until `done` is called. */
  readonly onRead?: ((chunk: Buffer, done: () => void) => void) | undefined;
}

/** The maximum length of a line of node output, in bytes. */
const maxLineBytes = 64 * 1024 * 1024;

const keptStderrLines = 32;

/** The number of recent stdout lines that are kept for error messages, and the length to which each is truncated. */
const keptStdoutLines = 5;
const keptLineLength = 500;

/** The maximum number of bytes queued for a paused process, in addition to its pipe's buffer. */
const pausedBufferBytes = 1024 * 1024;

export class NodeProcess {
  readonly #options: NodeProcessOptions;
  readonly #process: Subprocess;
  readonly #pipes: Pipes;
  readonly #output: LineReader;
  readonly #lastStdout: string[] = [];
  readonly #lastStderr: string[] = [];
  /** Messages waiting to be written to the node's stdin. */
  #lines = '';
  /** Resolves when the process has exited and all its output has been read. */
  readonly ended: Promise<void>;
  #isSilenced = false;
  #isPaused = false;
  #isKilled = false;

  constructor(options: NodeProcessOptions) {
    this.#options = options;
    const env = { ...process.env, ...options.env };
    this.#process = new Subprocess({ file: options.bin, args: options.args, cwd: tmpdir(), env });
    this.#pipes = this.#process.pipes;
    const { stdout, stderr } = this.#pipes;
    // An unfinished last line is not a message, because SIGKILL may have cut it short.
    this.#output = new LineReader(maxLineBytes, (line) => this.#handleStdoutLine(line));
    stdout.on('data', (chunk: Buffer) => this.#read(chunk));
    const log = createWriteStream(options.logFile, { flags: 'a' });
    stderr.on('data', (chunk: Buffer) => log.write(chunk));
    readLines(stderr, maxLineBytes, (line) => this.#handleStderrLine(line));
    this.ended = this.#process.closed.then(({ description }) => {
      if (!this.#isKilled) options.onCrash(description);
      return new Promise((resolve) => log.end(resolve));
    });
  }

  /** Writes one message as a line to the stdin of the process. */
  deliver(envelope: Envelope): void {
    // Batch the messages of one event loop iteration into a single write.
    if (this.#lines === '') setImmediate(() => this.#writeLines());
    this.#lines += `{"id":${envelope.id},${textOf(envelope)}\n`;
  }

  #writeLines(): void {
    const { stdin } = this.#pipes;
    if (stdin.writable) stdin.write(Buffer.from(this.#lines));
    this.#lines = '';
  }

  get recentOutput(): RecentOutput {
    const unfinished = this.#output.unfinished.slice(0, keptLineLength);
    return { stdout: this.#lastStdout, unfinished, stderr: this.#lastStderr };
  }

  get pid(): number | undefined {
    return this.#process.child.pid;
  }

  /** Whether the node can accept another message. False while it is paused and its input queue is full. */
  get canAccept(): boolean {
    const waiting = this.#lines.length + this.#pipes.stdin.writableLength;
    return !this.#isPaused || waiting < pausedBufferBytes;
  }

  /** Pauses the process with SIGSTOP, which it cannot catch. */
  pause(): void {
    this.#isPaused = true;
    this.#process.signal('SIGSTOP');
  }

  resume(): void {
    this.#isPaused = false;
    this.#process.signal('SIGCONT');
  }

  /** Kills the process with SIGKILL, even if it is paused. Messages that it has already printed are still delivered. */
  kill(): void {
    this.#isKilled = true;
    this.#process.kill();
  }

  /** Sends SIGKILL at the end of the run; later output is ignored. */
  stop(): Promise<void> {
    this.#isSilenced = true;
    this.kill();
    this.#pipes.stdout.resume();
    return this.ended;
  }

  #read(chunk: Buffer): void {
    const { onRead } = this.#options;
    this.#output.push(chunk);
    if (onRead === undefined || this.#isSilenced) return;
    const { stdout } = this.#pipes;
    stdout.pause();
    onRead(chunk, () => stdout.resume());
  }

  #handleStdoutLine(line: Line): void {
    if (this.#isSilenced) return;
    this.#lastStdout.push(line.text.slice(0, keptLineLength));
    if (this.#lastStdout.length > keptStdoutLines) this.#lastStdout.shift();
    const problem = line.kind === 'faulty' ? line.fault : this.#tryDeliver(line.text);
    if (problem === null) return;
    this.#isSilenced = true;
    if (typeof problem === 'string') this.#options.onBadLine(problem, line.text, false);
    else this.#options.onBadLine(problem.message, line.text, true);
  }

  /** Parses a stdout line and passes the message to the network. Returns null on success, and otherwise the problem. */
  #tryDeliver(text: string): string | ReceiverGone | null {
    let value: Json;
    try {
      value = parseJson(text);
    } catch (error) {
      if (text.trim() === '') return 'a blank line';
      const first = firstObjectOf(text);
      if (first.length === text.length) return `not JSON: ${(error as Error).message}`;
      const problem = this.#tryDeliver(first);
      if (problem === null) this.#options.onTrailingText(text.slice(first.length));
      return problem;
    }
    const problem = envelopeProblem(value);
    if (problem !== null) return problem;
    try {
      const message = value as unknown as MaelstromMessage;
      this.#options.onMessage(message, reusableJsonOf(message, text));
      return null;
    } catch (error) {
      return error instanceof ReceiverGone ? error : (error as Error).message;
    }
  }

  #handleStderrLine({ text }: Line): void {
    this.#lastStderr.push(text);
    if (this.#lastStderr.length > keptStderrLines) this.#lastStderr.shift();
    this.#options.onStderrLine(text);
  }
}

/** Like Maelstrom, reads the first JSON value of a line and ignores the rest. */
function firstObjectOf(line: string): string {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < line.length; at++) {
    const character = line[at];
    if (isInString) {
      if (character === '\\') at++;
      else if (character === '"') isInString = false;
    } else if (character === '"') isInString = true;
    else if (character === '{') depth++;
    else if (character === '}' && --depth <= 0) return line.slice(0, at + 1);
  }
  return line;
}

/**
 * Avoids serializing a message again: returns the printed line without its opening brace if it has exactly `src`,
 * `dest` and `body`, in that order. Otherwise returns an empty string. Duplicate JSON keys are passed through
 * unchanged.
 */
function reusableJsonOf(message: MaelstromMessage, line: string): string {
  const { src, dest } = message;
  const isSame =
    line.startsWith(`{"src":"${src}","dest":"${dest}","body":{`) &&
    line.endsWith('}}') &&
    Object.keys(message).length === 3;
  return isSame ? line.slice(1) : '';
}
