/**
 * Writes a node's own trace file.
 *
 * The Raft core's effects are written to the file before they are executed. Even if the process is killed, the trace
 * therefore contains every message that other nodes may have received from it. Inputs that have not produced effects
 * yet are written at the end of the event loop iteration.
 */

import { closeSync, fstatSync, ftruncateSync, openSync, readSync } from 'node:fs';
import { messageOf } from '../../common/message-of.ts';
import type { Effect, Input, RaftOptions, RaftView, RoleChange } from '../../raft/index.ts';
import { coreStartOf } from './core-start.ts';
import { decodeHeader, TraceError } from './decode.ts';
import {
  type Happening,
  type TraceHeader,
  type TraceLevel,
  traceFormat,
  traceVersion,
} from './format.ts';
import { summaryOf } from './summary.ts';
import { TraceWriter, writeAll } from './writer.ts';

export interface NodeTraceOptions {
  readonly path: string;
  readonly level: TraceLevel;
  readonly node: string;
  readonly nodes: readonly string[];
  /**
   * The ID of the test run. An existing trace file with the same run ID and trace level is appended to. Any other
   * existing trace is overwritten.
   */
  readonly run: string;
  /** Returns the Unix time in fractional milliseconds, from a clock shared by all nodes on the host. */
  readonly nowMs: () => number;
  /** Calls `action` in the next turn of the event loop. */
  readonly later: (action: () => void) => void;
  /** Called once if writing the trace file fails. No further events are recorded. */
  readonly onFailed: (reason: string) => void;
}

export class NodeTrace {
  readonly #options: NodeTraceOptions;
  readonly #file: number;
  readonly #writer: TraceWriter;
  readonly #startedAtMs: number;
  #isIdle = false;
  #isFlushDue = false;
  #isDisabled = false;

  /** @throws Error when the file cannot be opened, or exists and is not a trace */
  constructor(options: NodeTraceOptions) {
    this.#options = options;
    const { path, level, node, nodes, run } = options;
    const opened = openForRun(
      path,
      (header) => header.about['run'] === run && header.level === level,
    );
    this.#file = opened.file;
    this.#writer = new TraceWriter({ write: (lines) => this.#put(lines) });
    this.#startedAtMs = opened.header?.startedAtMs ?? options.nowMs();
    if (opened.header !== null) return;
    this.#writer.writeHeader({
      format: traceFormat,
      version: traceVersion,
      source: 'node',
      level,
      nodes,
      startedAtMs: this.#startedAtMs,
      about: { node, run },
    });
  }

  get #isFull(): boolean {
    return this.#options.level === 'full';
  }

  readonly onLoaded = (
    view: RaftView,
    {
      options,
      headStartTicks,
    }: { readonly options: RaftOptions<unknown>; readonly headStartTicks: number },
  ): void => {
    const core = this.#isFull ? coreStartOf(options, headStartTicks) : null;
    this.#write({ kind: 'start', node: this.#options.node, state: summaryOf(view), core });
    this.flush();
  };

  /** Records an input. Used only at the level `full`. */
  readonly onStep = (input: Input<unknown>, view: RaftView): void => {
    const step = { kind: 'step', node: this.#options.node, input, state: summaryOf(view) } as const;
    this.#write(this.#isIdle ? { ...step, afterIdle: true } : step);
    this.#isIdle = false;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#options.later(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  };

  /** Records the core's effects. Used only at the level `full`. */
  readonly onDrain = (effects: readonly Effect<unknown>[]): void => {
    this.#write({ kind: 'drain', node: this.#options.node, effects });
    this.flush();
  };

  /** Records that `drain()` returned no effects. Used only at trace level `full`. */
  readonly onIdle = (): void => {
    this.#isIdle = true;
  };

  /** Records a role change. Used only at trace level `roles`; at level `full`, the recorded effects include it. */
  readonly onRoleChange = ({ role, term, leader, reason }: RoleChange): void => {
    this.#write({ kind: 'role', node: this.#options.node, role, term, leader, reason });
    this.flush();
  };

  readonly onHalted = (reason: string, input: Input<unknown> | null): void => {
    this.#write({ kind: 'halt', node: this.#options.node, reason, input });
    this.flush();
  };

  /** Writes all buffered events to the trace file, without fsync. */
  flush(): void {
    this.#writer.flush();
  }

  #write(event: Happening): void {
    if (this.#isDisabled) return;
    try {
      this.#writer.write({ timeMs: this.#options.nowMs() - this.#startedAtMs, ...event });
    } catch (error) {
      // Encoding can fail if an event that contains the whole Raft log exceeds the maximum string length.
      this.#fail(error as Error);
    }
  }

  #put(lines: string): void {
    if (this.#isDisabled) return;
    try {
      writeAll(this.#file, lines);
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    if (this.#isDisabled) return;
    this.#isDisabled = true;
    closeSync(this.#file);
    this.#options.onFailed(messageOf(error));
  }
}

interface OpenTraceFile {
  readonly file: number;
  /** The header of the existing trace that is being appended to, or null for a new trace. */
  readonly header: TraceHeader | null;
}

/** The maximum number of bytes to search for a header line. The limit is needed because the file may not be a trace. */
const maxHeaderBytes = 1024 * 1024;

function openForRun(path: string, isSameRun: (header: TraceHeader) => boolean): OpenTraceFile {
  // Mode `a+` allows reads at any offset, while writes always go to the end of the file.
  const file = openSync(path, 'a+');
  try {
    const header = headerOf(path, file);
    const isContinued = header !== null && isSameRun(header);
    if (isContinued) truncateAfterLastLine(file);
    else ftruncateSync(file, 0);
    return { file, header: isContinued ? header : null };
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

/** Reads the header of an existing trace file. Returns null if the file is empty. */
function headerOf(path: string, file: number): TraceHeader | null {
  const start = Buffer.alloc(maxHeaderBytes);
  const length = readSync(file, start, 0, maxHeaderBytes, 0);
  if (length === 0) return null;
  const end = start.subarray(0, length).indexOf('\n');
  try {
    return decodeHeader(start.toString('utf8', 0, end < 0 ? length : end));
  } catch (error) {
    if (!(error instanceof TraceError)) throw error;
    throw new Error(`${path} already exists: ${error.message}`);
  }
}

/** Removes an incomplete last line, which a kill may have left. */
function truncateAfterLastLine(file: number): void {
  const chunk = Buffer.alloc(64 * 1024);
  let end = fstatSync(file).size;
  for (;;) {
    const from = Math.max(0, end - chunk.length);
    const length = readSync(file, chunk, 0, end - from, from);
    const at = chunk.subarray(0, length).lastIndexOf('\n');
    if (at >= 0 || from === 0) return ftruncateSync(file, from + at + 1);
    end = from;
  }
}
