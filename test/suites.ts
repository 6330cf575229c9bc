/** Which files `make test`, `make integration` and `make deep` run. */

export const suites = ['unit', 'integration', 'deep'] as const;

export type Suite = (typeof suites)[number];

/** The files of `make integration`, by the end of their paths. Their deep tests run too. */
const integration: readonly string[] = [
  // Two versions in one cluster.
  'two-versions.deep',
  'upgrade',
  // Restore.
  'restore',
  'directory/directory',
  'rolling-upgrade.deep',
  // The client under failover.
  'client/chaos',
  'client/failures',
  // Installation.
  'package/git-install.deep',
  // The comparison with etcd and bbolt.
  'bolt/bolt',
  'restore-etcd',
  'takeover-etcd',
  'http/like-etcd',
  'client/client',
  'client/login',
  'client/tls',
  'examples/store',
];

/**
 * Chooses among the paths of all compiled test files.
 *
 * @throws Error if an entry of the list above does not name exactly one file
 */
export function filesOf(suite: Suite, all: readonly string[]): readonly string[] {
  if (suite === 'deep') return all;
  if (suite === 'unit') return all.filter((file) => !file.endsWith('.deep.test.js'));
  return integration.flatMap((end) => {
    const found = all.filter((file) => `/${file}`.endsWith(`/${end}.test.js`));
    if (found.length === 1) return found;
    throw new Error(`test/suites.ts names ${end}, and ${found.length} test files end like that`);
  });
}
