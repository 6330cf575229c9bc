/** An error in the directory of a run or in one of its files; the message names it. */
export class RunFault extends Error {
  override readonly name: string = 'RunFileError';
}
