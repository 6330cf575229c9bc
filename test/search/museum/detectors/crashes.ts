/** Crashes the file store at every byte that it writes, and corrupts its files: test/persistence. */

import { runNode } from '../child.ts';
import { type Detector, isFileStoreFile } from '../detector.ts';

const cpuSeconds = 600;

export const crashes: Detector = {
  name: 'crashes',
  description:
    'the crash harness of test/persistence: the file store crashes at every byte, ' +
    'bits of its files are flipped, and the files are truncated',
  reaches: isFileStoreFile,
  async run(build, { only }) {
    const names = only === undefined ? [] : [only];
    const { stdout, stderr, isSuccess, end } = await runNode(
      build,
      ['test/search/museum/inside/crashes.ts', ...names],
      { cpuSeconds },
    );
    if (end !== null) return { by: end };
    if (!isSuccess) throw new Error(`the crash tests failed to run:\n${stderr}`);
    const by: string | null = JSON.parse(stdout);
    return by === null ? null : { by };
  },
};
