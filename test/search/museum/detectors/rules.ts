/** Runs the scenarios. Each tests one rule of Raft, and compares the cluster's trace with a recorded one. */

import { runNode } from '../child.ts';
import { type Detection, type Detector, isCoreFile } from '../detector.ts';
import type { ScenarioFailure } from '../inside/rules.ts';

const cpuSeconds = 600;

export const rules: Detector = {
  name: 'rules',
  description: 'the scenarios of test/scenarios',
  isRandom: false,
  reaches: isCoreFile,
  async run(build, { known, isQuick }) {
    const only = isQuick && known !== null ? [`${known}.txt`] : [];
    const { stdout, stderr, isSuccess, end } = await runNode(
      build,
      ['dist/test/search/museum/inside/rules.js', ...only],
      { cpuSeconds },
    );
    if (end !== null) return { by: end };
    if (!isSuccess) throw new Error(`the scenarios failed to run:\n${stderr}`);
    return mostRelevantFailure(JSON.parse(stdout), known);
  },
};

/** Prefers the scenario that the bug names, then one with a failed expectation, then one whose trace differs. */
function mostRelevantFailure(
  failures: readonly ScenarioFailure[],
  known: string | null,
): Detection | null {
  const pathOf = ({ path }: ScenarioFailure): string => path.replace(/\.txt$/, '');
  const best =
    failures.find((failure) => pathOf(failure) === known) ??
    failures.find(({ isTraceOnly }) => !isTraceOnly) ??
    failures[0];
  return best === undefined ? null : { by: pathOf(best) };
}
