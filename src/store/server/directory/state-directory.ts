/** The folder of the storage engine in a member's data directory. */
export const stateDirectory = 'state';

/** The folder of the reserve, there and in the directory of the log: see space/reserve.ts. */
export const reserveDirectory = 'reserve';
