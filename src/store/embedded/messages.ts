/** What a program and the thread of its member tell each other. The thread's code is in ../thread. */

/** The levels of the log, from the lowest. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';

/** The options that a member needs to know, to word its advice for the programmer. */
export interface Embedding {
  /** The names of the flags in the option `flags`. */
  readonly writtenFlags: readonly string[];
  /** What `raftwright ctl` needs besides an endpoint. */
  readonly ctlFlags: readonly string[];
  /** Whether the option `listen` is set. */
  readonly hasListen: boolean;
}

export interface ThreadData {
  /** As for `raftwright serve`. */
  readonly flags: readonly string[];
  /** Null: an operator has started the member. */
  readonly embedding: Embedding | null;
  /** The members from which a partition separates this one. */
  readonly cutFrom: readonly string[];
}

/** Where and how a client on this machine reaches a member. */
export interface Access {
  readonly endpoints: readonly string[];
  /** The files with which the member serves clients; null without TLS. */
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string | null } | null;
}

export type Request =
  | { readonly kind: 'stop'; readonly waitMs: number | undefined }
  | { readonly kind: 'cut'; readonly from: readonly string[] }
  | { readonly kind: 'leads' };

export type Report =
  | { readonly kind: 'log'; readonly line: string; readonly level: LogLevel }
  | { readonly kind: 'wrongFlag'; readonly message: string }
  | { readonly kind: 'listening'; readonly access: Access }
  | { readonly kind: 'ready' }
  /** The member has closed its data and its ports. */
  | { readonly kind: 'closed' }
  /** Requests are answered in their order. */
  | { readonly kind: 'answer'; readonly isTrue: boolean }
  | { readonly kind: 'failed'; readonly code: string; readonly message: string };
