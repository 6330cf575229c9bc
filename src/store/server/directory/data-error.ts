import { PhrasedError } from '../../../common/phrased-error.ts';

/** Thrown when a data directory or a backup cannot be used. The message gives the cause and the remedy. */
export class DataError extends PhrasedError {
  override readonly name: string = 'DataError';
}
