/** A read that the system has failed. No byte was seen, so the file may be intact, and the next read may work. */

export class ReadFailure extends Error {
  readonly path: string;
  /** Both are those of the system's error. */
  readonly code: string | undefined;
  readonly syscall: string;

  constructor(path: string, cause: NodeJS.ErrnoException) {
    super(`${path} cannot be read: ${cause.message}`, { cause });
    this.path = path;
    this.code = cause.code;
    this.syscall = cause.syscall ?? 'read';
  }
}

/** The failed read that is an error, or has caused it. */
export function readFailureOf(error: unknown): ReadFailure | null {
  if (error instanceof ReadFailure) return error;
  return error instanceof Error ? readFailureOf(error.cause) : null;
}
