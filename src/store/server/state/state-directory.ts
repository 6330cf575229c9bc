/** The part of a member's data directory that the storage engine uses. */
export const stateDirectory = 'state';
