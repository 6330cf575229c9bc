/** Why a data directory or a backup cannot be used. The message names the cause and what to do. */
export class DataFault extends Error {
  override readonly name: string = 'DataFault';
}
