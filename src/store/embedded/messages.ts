/** The messages between the host program and a member's worker thread. The thread's code is in ../thread. */

/** The log levels, in increasing severity. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';

/** What a member needs to know about the options of `startStore`, besides its flags. */
export interface Embedding {
  /** The names of the command-line flags that the application passed explicitly in the `flags` option. */
  readonly writtenFlags: readonly string[];
  /** The flags that `raftwright ctl` needs to connect, besides the endpoint. */
  readonly ctlFlags: readonly string[];
  /** Whether the option `listen` is set. */
  readonly hasListen: boolean;
  readonly rootPassword: string | null;
  /** Whether the store has a password, so that only members may be able to use the peer port. */
  readonly guardsPeerPort: boolean;
  /** Whether `startCluster` runs the member. */
  readonly isTestCluster?: boolean;
}

export interface ThreadData {
  /** The flags, as for `raftwright serve`. */
  readonly flags: readonly string[];
  /** How the member is embedded in an application. Null if the member was started from the command line. */
  readonly embedding: Embedding | null;
  /** The names of the members that this member cannot reach, because of a simulated network partition. */
  readonly cutFrom: readonly string[];
}

/** Where and how a client on this machine reaches a member. */
export interface MemberAccess {
  readonly endpoints: readonly string[];
  /** The TLS files of the member's client listener; null without TLS. */
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string | null } | null;
}

export type ThreadRequest =
  | { readonly kind: 'stop'; readonly waitMs: number | undefined }
  | { readonly kind: 'cut'; readonly from: readonly string[] }
  | { readonly kind: 'leads' };

export type ThreadMessage =
  | { readonly kind: 'log'; readonly line: string; readonly level: LogLevel }
  | { readonly kind: 'wrongFlag'; readonly message: string }
  | { readonly kind: 'listening'; readonly access: MemberAccess }
  | { readonly kind: 'ready' }
  /** The member has closed its data files and listeners. */
  | { readonly kind: 'closed' }
  /** The response to the oldest unanswered `Request`. */
  | { readonly kind: 'answer'; readonly isTrue: boolean }
  | { readonly kind: 'failed'; readonly code: string; readonly message: string };
