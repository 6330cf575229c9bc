/** What `make deep` runs in addition to `make test`. */

/** True in `make deep`, and in `make integration`, which runs a part of its files. */
export const isDeep: boolean = process.env['DEEP'] === '1';

interface Depth {
  readonly skip: string | false;
}

/** The options of a test that only `make deep` runs. */
export const deep: Depth = { skip: isDeep ? false : '`make deep` runs this' };

/** The options of a test that only `make deep` runs, unless it is one of the usual ones. */
export function deepUnless(isUsual: boolean): Depth {
  return isUsual ? { skip: false } : deep;
}
