import { createRequire } from 'node:module';

/**
 * The version of this package, from package.json. Only the programs use it, and build/bundle.js writes the
 * number into their bundles. The library must not import this file, because users may bundle the
 * library without package.json. An import of JSON would print a warning on Node.js 22 before 22.12.
 */
export const version: string = createRequire(import.meta.url)('raftwright/package.json').version;
