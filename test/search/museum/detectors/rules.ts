/** Runs the scenarios. Each tests one rule of Raft, and compares the cluster's trace with a recorded one. */

import { runNode } from '../child.ts';
import { type Detection, type Detector, isCoreFile } from '../detector.ts';
import type { ScenarioFailure } from '../inside/rules.ts';

const cpuSeconds = 600;

export const rules: Detector = {
  name: 'rules',
  description: 'the scenarios of test/scenarios',
  reaches: isCoreFile,
  async run(build, { only }) {
    const paths = only === undefined ? [] : [`${only}.txt`];
    const { stdout, stderr, isSuccess, end } = await runNode(
      build,
      ['test/search/museum/inside/rules.ts', ...paths],
      { cpuSeconds },
    );
    if (end !== null) return { by: end };
    if (!isSuccess) throw new Error(`the scenarios failed to run:\n${stderr}`);
    return mostRelevantFailure(JSON.parse(stdout));
  },
};

/** Prefers a scenario with a failed expectation to one whose trace merely differs. */
function mostRelevantFailure(failures: readonly ScenarioFailure[]): Detection | null {
  const best = failures.find(({ isTraceOnly }) => !isTraceOnly) ?? failures[0];
  return best === undefined ? null : { by: best.path.replace(/\.txt$/, '') };
}
