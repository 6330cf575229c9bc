/** Errors with a failure code, and a message that can be rendered for operators or programmers. */

import { messageOf } from './message-of.ts';
import type { Text } from './phrase.ts';

/** Machine-readable reasons why a member fails to start. docs/store/in-your-program.md explains each. */
export type FailureCode =
  | 'DIRECTORY_IN_USE'
  | 'DIRECTORY_DAMAGED'
  | 'DIRECTORY_MISMATCH'
  | 'DIRECTORY_LOST'
  | 'MEMBER_REMOVED'
  | 'MEMBER_NOT_ADDED'
  | 'NO_MAJORITY'
  | 'VERSION_TOO_OLD';

export class PhrasedError extends Error {
  readonly text: Text;
  readonly failureCode: FailureCode | null;

  constructor(text: Text, options: ErrorOptions & { readonly code?: FailureCode } = {}) {
    super(String(text), options);
    this.text = text;
    this.failureCode = options.code ?? null;
  }
}

/** Like `messageOf`, but for a `PhrasedError` returns the message template, so that the caller can render it. */
export const textOf = (error: unknown): Text =>
  error instanceof PhrasedError ? error.text : messageOf(error);
