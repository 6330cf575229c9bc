/** Thrown when a run's directory or one of its files is missing or malformed. The message includes the path. */
export class RunFileError extends Error {
  override readonly name: string = 'RunFileError';
}
