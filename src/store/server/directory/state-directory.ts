/** The folder of the storage engine in a member's data directory. */
export const stateDirectory = 'state';

/** The folder of the reserve, in the data directory and in the log directory: see space/reserve.ts. */
export const reserveDirectory = 'reserve';
