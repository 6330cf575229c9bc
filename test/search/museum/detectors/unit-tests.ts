/** The unit tests: of the core, the replica, the file store and the state machines, and of the store. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { runNode } from '../child.ts';
import { type Build, type Detector, isIdentityFile, isServerFile } from '../detector.ts';

const excluded = [
  // The `crashes` detector runs these tests.
  'persistence/file-store-crashes.integration.test.ts',
  // A build has no git history.
  'machine/earlier-formats.integration.test.ts',
];

/** CPU time limits for one test and for all tests. Some tests use a real disk. */
const cpuSeconds = 600;
const allTestsCpuSeconds = 3000;
/** The selected tests of the store do not use a disk. */
const storeTestsCpuSeconds = 120;

/** @param paths folders below test/, or test files without the `.test.ts` suffix */
function testsOf(
  name: string,
  paths: readonly string[],
  reaches: (file: string) => boolean,
  totalCpuSeconds: number,
): Detector {
  return {
    name,
    description: `the tests of ${paths.map((testPath) => `test/${testPath}`).join(', ')}`,
    reaches,
    async run(build, { only, file = '' }) {
      const test = only === undefined ? null : parseTestId(only);
      const isInBugFolder = (path: string): boolean => file.startsWith(`${path}/`);
      const ordered = paths.toSorted((a, b) => Number(isInBugFolder(b)) - Number(isInBugFolder(a)));
      const { stdout, stderr, isSuccess, end } = await runNode(
        build,
        [
          '--test-reporter=./test/search/museum/inside/first-failure.ts',
          // A test may leave handles that keep the process alive.
          '--test-force-exit',
          ...(test === null ? [] : [`--test-name-pattern=^${RegExp.escape(test.name)}$`]),
          'test/search/museum/inside/unit-tests.ts',
          ...(test === null
            ? ordered.flatMap((path) => filesOf(build, path))
            : [`${test.file}.ts`]),
        ],
        { cpuSeconds: test === null ? totalCpuSeconds : cpuSeconds },
      );
      const by = /^failed: (.+)$/m.exec(stdout)?.[1] ?? end;
      if (by === null && !isSuccess) throw new Error(`no test was run:\n${stdout}${stderr}`);
      return by === null ? null : { by };
    },
  };
}

export const unitTests: Detector = testsOf(
  'stories',
  ['machine', 'raft', 'replica', 'persistence'],
  (file) => !isServerFile(file) && !isIdentityFile(file),
  allTestsCpuSeconds,
);

/** Omits the other tests of test/store/server, which are slow because they start processes. */
export const storeTests: Detector = testsOf(
  'stories of the store',
  [
    ...['store/mvcc', 'store/server/leases/lease-clock', 'store/server/machine/store-machine'],
    ...['store/server/cluster/reconfiguration', 'store/server/watches/watch-hub'],
  ],
  isServerFile,
  storeTestsCpuSeconds,
);

export const identityTests: Detector = testsOf(
  'stories of identity',
  [
    'cluster/identity/bootstrap.integration',
    'cluster/identity/data-loss.integration',
    'cluster/transport/tcp-reconnects',
  ],
  isIdentityFile,
  cpuSeconds,
);

/** "raft/reads.test: a read waits" is a test of test/raft/reads.test.ts. */
function parseTestId(testId: string): { file: string; name: string } {
  const [, file, name] = /^(\S+\.test): (.+)$/.exec(testId) ?? [];
  if (file === undefined || name === undefined) throw new Error(`invalid test ID "${testId}"`);
  return { file, name };
}

function filesOf({ directory }: Build, testPath: string): string[] {
  const path = join(directory, 'test', testPath);
  if (existsSync(`${path}.test.ts`)) return [`${testPath}.test.ts`];
  return readdirSync(path)
    .map((name) => `${testPath}/${name}`)
    .filter((file) => file.endsWith('.test.ts') && !excluded.includes(file))
    .sort();
}
