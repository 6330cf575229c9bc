/** The command and result types of `SessionMachine`, which deduplicates commands; see sessions.ts. */

/** The owner of a session. */
export interface SessionOwner {
  /** The ID of the node that owns the session. */
  readonly node: string;
  /** The node's incarnation number, which changes at every restart. Logs and traces store it under this key. */
  readonly life: number;
}

/** A command for a machine with sessions. */
export type SessionCommand<Command> =
  /** Opens a new session, even if the owner already has one. */
  | { readonly kind: 'openSession'; readonly owner: SessionOwner }
  /** A command from the owner of a session. */
  | {
      readonly kind: 'command';
      readonly session: number;
      /** The command's sequence number, starting at 1. Retries use the same number. */
      readonly sequence: number;
      /**
       * The lowest sequence number whose result the owner is still waiting for, at most `sequence`. Cached results
       * below it may be dropped.
       */
      readonly firstOpen: number;
      readonly command: Command;
    };

/** A result from a machine with sessions. */
export type SessionResult<Result> =
  | { readonly kind: 'opened'; readonly session: number }
  /** The command took effect, at this or an earlier index. `result` is the result of its first execution. */
  | { readonly kind: 'applied'; readonly result: Result }
  /** The session no longer exists. The command was not applied now, but an earlier attempt may have been. */
  | { readonly kind: 'sessionExpired' }
  /** The command's cached result was evicted. The command was not applied now, but an earlier attempt may have been. */
  | { readonly kind: 'forgotten' }
  /** The answer to a query. */
  | { readonly kind: 'answered'; readonly result: Result };
