/** Fault injection on real store processes: `raftwright test -w store`. */

import { join } from 'node:path';
import { runNode } from '../child.ts';
import { type Detector, isServerFile } from '../detector.ts';

const seconds = 40;

export const faults: Detector = {
  name: 'faults',
  description: `\`raftwright test -w store\` with all faults, for ${seconds} s`,
  reaches: isServerFile,
  async run(build) {
    const { stdout, stderr, end } = await runNode(
      build,
      [
        ...['bin/raftwright', 'test', '-w', 'store', '--store', join(build.directory, 'store')],
        ...['--time-limit', String(seconds), '--nemesis-interval', '3', '--seed', '1'],
      ],
      { cpuSeconds: 600 },
    );
    if (end !== null) return { by: end };
    if (/^VALID$/m.test(stdout)) return null;
    const [, fault] = /^FAULT: (.*)$/m.exec(stdout) ?? [];
    if (fault === undefined)
      throw new Error(`the store test printed no verdict:\n${stdout}${stderr}`);
    return { by: fault.replaceAll('|', ' ') };
  },
};
