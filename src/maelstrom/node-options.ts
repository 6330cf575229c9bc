/** The options of a `MaelstromNode`, and the callbacks that a program gives to it. */

import type { Readable, Writable } from 'node:stream';
import type { OptionKinds } from '../common/options.ts';
import type { JsonObject } from '../machine/json.ts';
import type { Clock } from '../replica/clock.ts';
import type { Body } from './message.ts';
import type { MessageSink } from './output.ts';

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
export type Reply = JsonObject & { readonly type: string };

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

export const nodeOptionKinds: OptionKinds<NodeOptions> = {
  input: 'object',
  output: 'object',
  sink: 'any',
  log: 'function',
  clock: 'object',
  observer: 'object',
  maxLineBytes: 'number',
  maxDrainMs: 'number',
};
