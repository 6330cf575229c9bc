/** The interface of a command of `raftwright ctl`. */

import type { Session } from './session.ts';

export interface CtlFlags {
  readonly json: boolean;
  readonly prefix: boolean;
  readonly fromKey: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly printValueOnly: boolean;
  readonly learner: boolean;
  readonly peerURLs: readonly string[];
  /** 0: the newest, or from now on. */
  readonly rev: number;
  /** 0: all. */
  readonly limit: number;
}

export interface CtlCommand {
  /** One word or two. */
  readonly name: string;
  /** The names of its arguments. Those in brackets may be missing. */
  readonly usage: string;
  /** The command's own flags, besides the common ones. */
  readonly flags: readonly string[];
  readonly about: string;
  /**
   * Resolves to the exit status, if that tells more than success.
   *
   * @throws StoreError, UsageError
   */
  readonly run: (
    session: Session,
    args: readonly string[],
    flags: CtlFlags,
  ) => Promise<void> | Promise<number>;
}
