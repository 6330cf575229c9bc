/** The storage engine's subdirectory in a member's data directory. */
export const stateDirectory = 'state';

/** The folder for reserved disk space, in both the data and the WAL directory: see space/reserve.ts. */
export const reserveDirectory = 'reserve';
