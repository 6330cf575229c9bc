/** A node of any Maelstrom workload. */

import { randomInt } from 'node:crypto';
import type { Readable, Writable } from 'node:stream';
import { escapeControls } from '../common/escape-controls.ts';
import { messageOf, stackOf } from '../common/message-of.ts';
import { onAbort } from '../common/on-abort.ts';
import { checkOptionalOptions, checkOptionTypes, type OptionKinds } from '../common/options.ts';
import { isNativePromise } from '../common/realm.ts';
import { inNextTurn } from '../common/timers.ts';
import { type Cancel, type Clock, realClock } from '../replica/index.ts';
import { errorCodes, malformed, RpcError } from './errors.ts';
import { isStdin, readChunks } from './input.ts';
import { logToStderr } from './log-line.ts';
import { abbreviate, MalformedLineLog } from './malformed-line-log.ts';
import { type Body, checkNodeIds, type MaelstromMessage, type ReturnAddress } from './message.ts';
import { MessageReader, type ParsedLine } from './message-reader.ts';
import { lineWriterTo, type MessageSink, maxUnreadBytes } from './output.ts';

/** Request metadata that is passed to a handler along with the body. */
export interface RequestContext {
  /** The sender of the request. */
  readonly src: string;
  /** Whether the sender expects a reply. */
  readonly wantsReply: boolean;
  /**
   * Whether the message was sent before `init`. This happens because Maelstrom queues some messages while a node is
   * down.
   */
  readonly isOlderThanInit?: boolean;
}

/** The body of a reply. The node adds `in_reply_to`. */
export type Reply = Omit<Body, 'msg_id' | 'in_reply_to'> & { readonly type: string };

/**
 * Handles one type of message. The return value is the reply, which may be of type "error", or undefined for no reply.
 * If the handler throws an RpcError, the node replies with that error. For any other exception, it replies with the
 * indefinite error 13.
 */
export type Handler<RequestBody extends Body = Body> = (
  body: RequestBody,
  context: RequestContext,
) => Reply | undefined | Promise<Reply | undefined>;

/** Receives all events of a node, for metrics. */
export interface NodeObserver {
  /** Called for each incoming message. `type` is null if no handler is registered for the message's type. */
  onReceived?(type: string | null): void;
  /** A message of this type was sent. */
  onSent?(type: string): void;
  /** Called when the node sends an error reply, with the Maelstrom error code. */
  onErrorSent?(code: number): void;
  /** A line or a message could not be parsed. */
  onMalformedLine?(): void;
  /** Called for each valid input line, with its sender and its size in bytes. */
  onLineRead?(src: string, bytes: number): void;
  /** Called for each output line, with its recipient and its size in bytes. */
  onLineWritten?(dest: string, bytes: number): void;
}

/** The options of a node. All are optional: by default, a node uses the process's own streams. */
export interface NodeOptions {
  /** The input and output streams. They default to stdin and stdout; other writes to stdout then go to stderr. */
  readonly input?: Readable;
  readonly output?: Writable;
  /** Receives outgoing messages instead of `output`. With a sink, deliver incoming messages by calling `receive`. */
  readonly sink?: MessageSink;
  /** Writes one log line, with control characters already escaped. The default writes to stderr with a timestamp. */
  readonly log?: (line: string) => void;
  /** The clock for timeouts. Defaults to the real clock. */
  readonly clock?: Clock;
  /** Receives all events, for metrics. */
  readonly observer?: NodeObserver;
  /** The maximum line length, in bytes. A longer line is rejected with error 12. */
  readonly maxLineBytes?: number;
  /** After the input ends, how long to wait for running handlers, and again for the output to flush, in ms. */
  readonly maxDrainMs?: number;
}

const optionKinds: OptionKinds<NodeOptions> = {
  input: 'object',
  output: 'object',
  sink: 'any',
  log: 'function',
  clock: 'object',
  observer: 'object',
  maxLineBytes: 'number',
  maxDrainMs: 'number',
};

/** The timeout and abort signal of an RPC. */
export interface RpcOptions {
  /** How long to wait for the reply before rejecting with error code 0 (timeout). Default: 1000. */
  readonly timeoutMs?: number;
  /** Aborts waiting for the reply. `rpc` then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

export const rpcOptionKinds: OptionKinds<RpcOptions> = { timeoutMs: 'number', signal: 'object' };

interface PendingRpc {
  readonly dest: string;
  readonly resolve: (body: Body) => void;
  readonly reject: (error: unknown) => void;
}

/** The node's ID and cluster membership, as received in the `init` message. */
interface Identity {
  readonly id: string;
  readonly nodeIds: readonly string[];
  readonly isRestarted: boolean;
}

const defaultMaxLineBytes = 12 * 1024 * 1024;

/** The maximum number of messages queued while the node is initializing. */
const maxEarlyMessages = 10_000;

/** While the lines of the unanswered requests have this many bytes, further requests get error 11. */
const maxOpenBytes = 64 * 1024 * 1024;

/**
 * A node of any Maelstrom workload: reads requests, calls handlers, writes replies.
 *
 * ```ts
 * const node = new MaelstromNode();
 * node.handle('echo', (body) => ({ type: 'echo_ok', echo: body['echo'] ?? null }));
 * await node.run();
 * ```
 */
export class MaelstromNode {
  readonly #options: NodeOptions;
  readonly #writer: MessageSink;
  readonly #log: (line: string) => void;
  readonly #malformedLineLog: MalformedLineLog;
  readonly #clock: Clock;
  readonly #observer: NodeObserver;
  readonly #maxLineBytes: number;
  readonly #maxDrainMs: number;
  readonly #handlers = new Map<string, Handler>();
  readonly #rpcs = new Map<number, PendingRpc>();
  readonly #initializers: (() => void | Promise<void>)[] = [];
  readonly #endCallbacks: (() => void)[] = [];
  #mapUnknownTypeError: (error: RpcError, body: Body) => RpcError = (error) => error;
  #identity: Identity | null = null;
  #isReady = false;
  #initId = 0;
  #readsStdin = false;
  #hasInputEnded = false;
  /** Messages that arrived after `init`, but before the initializers are done. */
  readonly #earlyMessages: { readonly message: MaelstromMessage; readonly bytes: number }[] = [];
  /** The size of the early messages, and of those whose handlers are running. */
  #openBytes = 0;
  #beforeInitReply: (() => Promise<void>) | null = null;
  #afterInput: (() => void) | null = null;
  #onMessage: ((message: MaelstromMessage) => void) | null = null;
  #nextMsgId: number;
  #runningHandlers = 0;
  #onIdle: (() => void) | null = null;

  constructor(options: NodeOptions = {}) {
    checkOptionTypes('MaelstromNode', options, optionKinds);
    this.#options = options;
    const log = options.log ?? logToStderr;
    this.#log = (line) => log(escapeControls(line));
    this.#malformedLineLog = new MalformedLineLog(this.#log);
    this.#clock = options.clock ?? realClock;
    this.#observer = options.observer ?? {};
    const onLine = this.#observer.onLineWritten?.bind(this.#observer) ?? null;
    this.#writer = options.sink ?? lineWriterTo(options.output, onLine);
    this.#maxLineBytes = options.maxLineBytes ?? defaultMaxLineBytes;
    this.#maxDrainMs = options.maxDrainMs ?? 1000;
    // A random start keeps a late reply from before a restart from matching a new request.
    this.#nextMsgId = randomInt(2 ** 47);
  }

  /** This node's name. Throws before `init` has arrived. */
  get id(): string {
    return this.#requireIdentity().id;
  }

  /** All nodes of the cluster, including this one. Throws before `init` has arrived. */
  get nodeIds(): readonly string[] {
    return this.#requireIdentity().nodeIds;
  }

  /**
   * Whether the node was killed earlier in this test. Throws before `init` has arrived.
   *
   * This is inferred from the sender of `init`. Maelstrom sends each `init` from a new client, and numbers clients from
   * c0 in each test. With n nodes, a first `init` therefore comes from one of the first n clients, and the `init` after
   * a restart comes from a higher-numbered one (Maelstrom's db.clj, and `open!` in client.clj). Outside a test, client
   * names are arbitrary, so this value is meaningless.
   */
  get isRestarted(): boolean {
    return this.#requireIdentity().isRestarted;
  }

  /** The `id` that Maelstrom's network assigned to the `init` message, or 0 if it has none. */
  get initId(): number {
    return this.#initId;
  }

  /** Whether the node is running on the process's stdin, and not on messages that its program supplies. */
  get readsStdin(): boolean {
    return this.#readsStdin;
  }

  /** @internal Whether the input stream has ended. */
  get hasInputEnded(): boolean {
    return this.#hasInputEnded;
  }

  /** @internal The senders of the messages that have followed `init`, and wait for the initializers. */
  get earlySenders(): string[] {
    return this.#earlyMessages.map(({ message }) => message.src);
  }

  /** The number of bytes of outgoing messages that are buffered because the reader has not consumed them yet. */
  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  /** Registers `initializer` to run after `init` arrives and before the node replies with `init_ok`. */
  onInit(initializer: () => void | Promise<void>): void {
    this.#initializers.push(initializer);
  }

  /** @internal Delays `init_ok` until `wait` has resolved. Unlike during `onInit`, the node handles messages meanwhile. */
  beforeInitReply(wait: () => Promise<void>): void {
    this.#beforeInitReply = wait;
  }

  /** @internal Calls `listener` for each incoming message, before its handler. */
  onMessage(listener: (message: MaelstromMessage) => void): void {
    this.#onMessage = listener;
  }

  /** @internal Calls `action` after each group of messages that were read together. */
  afterInput(action: () => void): void {
    this.#afterInput = action;
  }

  /** Calls `action` after the node has answered its last request. */
  onEnd(action: () => void): void {
    this.#endCallbacks.push(action);
  }

  /** Registers the handler for a message type. Throws if the type already has a handler, or is "init". */
  handle<RequestBody extends Body>(type: string, handler: Handler<RequestBody>): void {
    if (type === 'init') throw new Error('init is answered by the node itself; use onInit');
    if (this.#handlers.has(type)) throw new Error(`a handler for ${type} is already registered`);
    this.#handlers.set(type, handler as unknown as Handler);
  }

  /** Sets a callback that can replace the "not supported" error (code 10) for unknown message types after `init`. */
  onUnknownType(explain: (error: RpcError, body: Body) => RpcError): void {
    this.#mapUnknownTypeError = explain;
  }

  /** Writes a log line, prefixed with the node ID. Throws if `init` has not arrived yet. */
  log(line: string): void {
    this.#log(`${this.id}: ${line}`);
  }

  /** Sends a message without waiting for a reply. */
  send(dest: string, body: Body): void {
    this.#observer.onSent?.(body.type);
    this.#writer.push({ src: this.id, dest, body });
  }

  /**
   * Sends a request and waits for its reply.
   *
   * Rejects with an RpcError: the other node's error, or code 0 after the timeout. If the signal is
   * aborted, it rejects with the signal's reason. After a timeout or an abort, the request may
   * still take effect.
   */
  rpc(dest: string, body: Reply, options: RpcOptions = {}): Promise<Body> {
    checkOptionalOptions('rpc', options, rpcOptionKinds);
    const { timeoutMs = 1000, signal } = options;
    const msgId = this.#nextMsgId++;
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const cleanUps: Cancel[] = [];
      const end = (action: () => void): void => {
        this.#rpcs.delete(msgId);
        for (const cleanUp of cleanUps) cleanUp();
        action();
      };
      const fail = (error: unknown): void => end(() => reject(error));
      this.#rpcs.set(msgId, {
        dest,
        resolve: (reply) => end(() => resolve(reply)),
        reject: fail,
      });
      const onTimeout = (): void =>
        fail(new RpcError(errorCodes.timeout, `no reply from ${dest} within ${timeoutMs} ms`));
      cleanUps.push(this.#clock.after(timeoutMs, onTimeout));
      if (signal !== undefined) cleanUps.push(onAbort(signal, () => fail(signal.reason)));
      this.send(dest, { ...body, msg_id: msgId });
    });
  }

  /**
   * Reads and answers messages until the input ends or the output is closed. Requests that are
   * being handled when the input ends are still answered. If the node uses the process's own
   * streams, the process then exits with status 0.
   */
  async run(): Promise<void> {
    const { input, output = process.stdout } = this.#options;
    this.#readsStdin = isStdin(input);
    const isPeer = (src: string): boolean => this.#identity?.nodeIds.includes(src) ?? false;
    const reader = new MessageReader({ maxLineBytes: this.#maxLineBytes, isPeer }, (received) =>
      this.#handleLine(received),
    );
    await new Promise<void>((resolve) => {
      const stream = readChunks(input, (chunk, length) => {
        reader.push(chunk, length);
        this.#afterInput?.();
        if (this.bufferedBytes <= maxUnreadBytes) return;
        stream.pause();
        this.#writer.flush(() => stream.resume());
      });
      stream.on('end', () => {
        this.#hasInputEnded = true;
        reader.end();
        // Wait one event loop iteration, so that work started by the last input lines counts as pending.
        inNextTurn(
          () => void this.#withDrainTimeout((idle) => this.#checkIdle(idle)).then(resolve),
        );
      });
      stream.on('error', () => resolve());
      // A write error (EPIPE) means that the process reading this node's output has closed it.
      output.on('error', () => resolve());
    });
    await this.#withDrainTimeout((onFlushed) => this.#writer.flush(onFlushed));
    for (const action of this.#endCallbacks) action();
    if (this.#readsStdin) process.exit(0);
  }

  /** Resolves when `begin` calls `done`, or after `maxDrainMs`. */
  #withDrainTimeout(begin: (done: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(this.#maxDrainMs, resolve);
      begin(() => {
        cancel();
        resolve();
      });
    });
  }

  /** Handles a parsed line. If it is malformed, replies with an error, provided that the sender is known. */
  #handleLine(received: ParsedLine): void {
    if (received.ok) {
      this.#observer.onLineRead?.(received.message.src, received.bytes);
      return this.#receive(received.message, received.bytes);
    }
    const { fault, text, replyTo } = received;
    this.#observer.onMalformedLine?.();
    this.#malformedLineLog.record(fault, text);
    this.#replyError(replyTo, malformed(fault));
  }

  /** Handles a message, as `run` does for each line. */
  receive(message: MaelstromMessage): void {
    this.#receive(message, 0);
  }

  #receive(message: MaelstromMessage, bytes: number): void {
    this.#onMessage?.(message);
    const { src, dest, body } = message;
    if (body.in_reply_to !== undefined) return this.#handleReply(message, body.in_reply_to);
    const { type } = body;
    const handler = type === 'init' ? this.#initialize : this.#handlers.get(type);
    this.#observer.onReceived?.(handler === undefined ? null : type);
    const replyTo = body.msg_id === undefined ? null : { to: src, from: dest, msgId: body.msg_id };
    if (handler === undefined) {
      const error = new RpcError(errorCodes.notSupported, `unknown type: ${abbreviate(type)}`);
      return this.#replyError(
        replyTo,
        this.#identity === null ? error : this.#mapUnknownTypeError(error, body),
      );
    }
    const isFull = this.#openBytes > maxOpenBytes;
    if (!this.#isReady && type !== 'init') {
      if (this.#identity === null || isFull || this.#earlyMessages.length >= maxEarlyMessages)
        return this.#replyUnavailable(replyTo, 'not initialized yet');
      this.#openBytes += bytes;
      return void this.#earlyMessages.push({ message, bytes });
    }
    // Messages without a `msg_id`, such as those of Raft, must get through, because the open requests wait for them.
    if (isFull && replyTo !== null) return this.#replyUnavailable(replyTo, 'overloaded');
    if (this.#identity === null) this.#initId = message.id ?? 0;
    this.#call(handler, message, replyTo, bytes);
  }

  #call(
    handler: Handler,
    message: MaelstromMessage,
    replyTo: ReturnAddress | null,
    bytes: number,
  ): void {
    const { id, src, body } = message;
    const isOlderThanInit = id !== undefined && id < this.#initId;
    try {
      const result = handler(body, { src, wantsReply: replyTo !== null, isOlderThanInit });
      // Fast path: most peer messages are handled synchronously, with an immediate reply or none.
      if (!isNativePromise(result)) return this.#reply(replyTo, result);
      void this.#replyLater(replyTo, result, bytes);
    } catch (error) {
      this.#replyError(replyTo, this.#asRpcError(error));
    }
  }

  async #replyLater(
    replyTo: ReturnAddress | null,
    reply: Promise<Reply | undefined>,
    bytes: number,
  ): Promise<void> {
    this.#runningHandlers++;
    this.#openBytes += bytes;
    try {
      this.#reply(replyTo, await reply);
    } catch (error) {
      // This also catches a reply that cannot be serialized.
      this.#replyError(replyTo, this.#asRpcError(error));
    }
    this.#runningHandlers--;
    this.#openBytes -= bytes;
    this.#checkIdle();
  }

  /** Calls `onIdle` now if no request is pending, and otherwise when the last one completes. */
  #checkIdle(onIdle = this.#onIdle): void {
    this.#onIdle = onIdle;
    if (this.#runningHandlers === 0 && this.#earlyMessages.length === 0) onIdle?.();
  }

  #asRpcError(error: unknown): RpcError {
    if (error instanceof RpcError) return error;
    const text = stackOf(error);
    // Log each stack frame separately, because the logger escapes newlines.
    for (const line of `a handler failed: ${text}`.split(/\n(?= {4}at )/)) this.#log(line);
    return new RpcError(errorCodes.crash, messageOf(error));
  }

  #handleReply({ src, body }: MaelstromMessage, inReplyTo: number): void {
    this.#observer.onReceived?.('reply');
    const rpc = this.#rpcs.get(inReplyTo);
    if (rpc === undefined || rpc.dest !== src) return; // late, or from the wrong sender
    if (body.type !== 'error') return rpc.resolve(body);
    const { code, text } = body;
    rpc.reject(
      new RpcError(
        typeof code === 'number' ? code : errorCodes.crash,
        typeof text === 'string' ? text : 'error reply has no text field',
      ),
    );
  }

  #reply(replyTo: ReturnAddress | null, reply: Reply | undefined): void {
    if (replyTo === null || reply === undefined) return;
    const { type, code } = reply;
    if (type === 'error' && typeof code === 'number') this.#observer.onErrorSent?.(code);
    this.#observer.onSent?.(type);
    // Put the spread last: V8 is many times slower on a leading spread of objects with varying shapes.
    const body = { in_reply_to: replyTo.msgId, ...reply };
    // Before `init`, the node does not know its ID, so it replies from the address that the request was sent to.
    this.#writer.push({ src: this.#identity?.id ?? replyTo.from, dest: replyTo.to, body });
  }

  #replyError(replyTo: ReturnAddress | null, error: RpcError): void {
    this.#reply(replyTo, { type: 'error', code: error.code, text: error.message });
  }

  #replyUnavailable(replyTo: ReturnAddress | null, text: string): void {
    this.#reply(replyTo, { type: 'error', code: errorCodes.temporarilyUnavailable, text });
  }

  readonly #initialize: Handler = async ({ node_id, node_ids }, { src }) => {
    if (this.#identity !== null) {
      const text = `already initialized as ${this.#identity.id}`;
      throw new RpcError(errorCodes.preconditionFailed, text);
    }
    if (typeof node_id !== 'string' || node_id === '')
      throw malformed('node_id must be a non-empty string');
    const nodeIds = checkNodeIds(node_ids);
    if (!nodeIds.includes(node_id)) throw malformed(`node_ids does not contain ${node_id}`);
    // One more client counts as a first start, so that clients may also be numbered from c1.
    const isRestarted = Number(/^c(\d+)$/.exec(src)?.[1]) > nodeIds.length;
    this.#identity = { id: node_id, nodeIds, isRestarted };
    try {
      for (const initializer of this.#initializers) await initializer();
      // Yield before marking the node ready, so that messages read together with `init` wait until after `init_ok`.
      await null;
      this.#isReady = true;
    } catch (error) {
      this.#identity = null;
      throw error;
    } finally {
      this.#clock.after(0, () => this.#receiveEarly());
    }
    if (this.#beforeInitReply !== null) await this.#beforeInitReply();
    return { type: 'init_ok' };
  };

  /** Handles the messages that were queued during initialization, or rejects them if initialization failed. */
  #receiveEarly(): void {
    const messages = this.#earlyMessages.splice(0);
    for (const { bytes } of messages) this.#openBytes -= bytes;
    for (const { message, bytes } of messages) this.#receive(message, bytes);
    this.#checkIdle();
  }

  #requireIdentity(): Identity {
    if (this.#identity === null) throw new Error('the node has not been initialized yet');
    return this.#identity;
  }
}
