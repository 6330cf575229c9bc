/** The scripts of the pages. They are the only code that a clone must build, with scripts/bundle.js. */

import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { packageFile } from '../../common/package-file.ts';

export type ScriptName =
  | 'cluster'
  | 'counterexample'
  | 'diagram'
  | 'failure'
  | 'live'
  | 'play'
  | 'report'
  | 'store'
  | 'theatre';

export const notBuilt = "the pages' scripts are missing or out of date: run `make build`";

/** Returns a script's code. Null if it was not built, or if its source has changed since. */
export function browserScript(name: ScriptName): string | null {
  const file = packageFile(`dist/browser/${name}.js`);
  return existsSync(file) && isCurrent(name) ? readFileSync(file, 'utf8') : null;
}

/** In a clone, the build records the hash of each source file. */
function isCurrent(name: ScriptName): boolean {
  const record = packageFile(`dist/browser/${name}.json`);
  if (!existsSync(record)) return true;
  const hashes: Record<string, string> = JSON.parse(readFileSync(record, 'utf8'));
  return Object.entries(hashes).every(([source, built]) => {
    const file = packageFile(source);
    return existsSync(file) && hash('sha1', readFileSync(file)) === built;
  });
}
