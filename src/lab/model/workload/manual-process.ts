/** The processes of the requests that a user sends by hand, with `raftwright test --play`. */

/** Such a process has at least this number. */
export const firstManualProcess = 3_000_000;

/** Names a process for a reader. */
export const describeProcess = (process: number | string): string =>
  Number(process) >= firstManualProcess ? 'you' : `process ${process}`;
