/** The folder of the storage engine in a member's data directory. */
export const stateDirectory = 'state';
