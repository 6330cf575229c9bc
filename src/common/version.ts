import { createRequire } from 'node:module';

/**
 * The package version, from package.json. Only the executables use it, and scripts/bundle.js inlines it into their
 * bundles. The library must not import this file, because users may bundle the library without package.json.
 */
export const version: string = createRequire(import.meta.url)('raftwright/package.json').version;
