/** Checks whether the source defines a name. */

import { existsSync, readFileSync } from 'node:fs';
import type { CodeReference } from '../../../src/lab/simulate/scenario/script.ts';
import { repositoryFile } from '../../support/process.ts';

/** Whether the file has a function, constant, type or method of this name. */
export function isDefined({ file, name }: CodeReference): boolean {
  const path = repositoryFile(file);
  const definition = new RegExp(
    `^\\s*(export )?(function|const|class|interface|type) ${name}\\b|^ {2}(static )?${name}[(<]`,
    'm',
  );
  return existsSync(path) && definition.test(readFileSync(path, 'utf8'));
}
