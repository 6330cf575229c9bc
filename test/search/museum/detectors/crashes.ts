/** Crashes the file store at every byte that it writes, and corrupts its files: test/persistence. */

import { runNode } from '../child.ts';
import { type Detector, isFileStoreFile } from '../detector.ts';

const cpuSeconds = 600;

export const crashes: Detector = {
  name: 'crashes',
  description:
    'the crash harness of test/persistence: the file store crashes at every byte, ' +
    'bits of its files are flipped, and the files are truncated',
  isRandom: false,
  reaches: isFileStoreFile,
  async run(build, { known, isQuick }) {
    const only = isQuick && known !== null ? [known] : [];
    const { stdout, stderr, isSuccess, end } = await runNode(
      build,
      ['dist/test/search/museum/inside/crashes.js', ...only],
      { cpuSeconds },
    );
    if (end !== null) return { by: end };
    if (!isSuccess) throw new Error(`the crash tests failed to run:\n${stderr}`);
    const by: string | null = JSON.parse(stdout);
    return by === null ? null : { by };
  },
};
