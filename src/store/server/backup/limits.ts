/** The memory limits for backups and restores, derived from the member's memory budget. All sizes are in bytes. */

const mebibyte = 2 ** 20;

const clamp = (value: number, min: number, max: number): number =>
  Math.max(min, Math.min(max, Math.floor(value)));

/** Returns the buffer size for one `ExternalSort`. */
export const sortBytesOf = (budgetBytes: number): number =>
  clamp(budgetBytes / 32, mebibyte, 32 * mebibyte);

/**
 * Key-value pairs up to this size are copied into the external sort's records. Larger pairs are only referenced there,
 * and are read from their source again after sorting.
 */
export const maxCopiedBytes = 1024;

/** Returns the maximum number of backups that a member streams to clients concurrently. */
export const maxConcurrentBackups = (budgetBytes: number): number =>
  clamp(budgetBytes / (256 * mebibyte), 1, 4);
