/** Loads a user's workload from a file, for `raft-node --machine` and `raftwright test --workload`. */

import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import { UsageError } from '../cli/exit-status.ts';
import { messageOf, stackOf } from '../common/message-of.ts';
import { packageFile } from '../common/package-file.ts';
import { type AnyCustomWorkload, checkWorkload } from './custom-workload.ts';

export const isModulePath = (name: string): boolean => /\.[cm]?[jt]s$/i.test(name);

/** @throws UsageError if the file cannot be imported, or its default export is not a workload */
export async function importWorkload(path: string): Promise<AnyCustomWorkload> {
  if (!existsSync(path)) throw new UsageError(`the workload's file does not exist: ${path}`);
  // Wherever the file is, it must get this copy of raftwright, or `RpcError` would be another class. An import from
  // examples/ resolves to the source in a clone, and to the bundles in the package.
  const parentURL = pathToFileURL(packageFile('examples/README.md')).href;
  const hooks = registerHooks({
    resolve: (specifier, context, next) =>
      next(specifier, /^raftwright(\/|$)/.test(specifier) ? { ...context, parentURL } : context),
  });
  const { default: workload } = await import(pathToFileURL(path).href)
    .catch((error) => {
      throw new UsageError(`cannot load ${path}: ${stackOf(error)}`);
    })
    .finally(() => hooks.deregister());
  try {
    return checkWorkload(workload);
  } catch (error) {
    throw new UsageError(`the default export of ${path} is not a workload: ${messageOf(error)}`);
  }
}
