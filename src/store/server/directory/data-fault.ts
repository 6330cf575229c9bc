import { PhrasedError } from '../../../common/phrased-error.ts';

/** Why a data directory or a backup cannot be used. The message names the cause and what to do. */
export class DataFault extends PhrasedError {
  override readonly name: string = 'DataFault';
}
