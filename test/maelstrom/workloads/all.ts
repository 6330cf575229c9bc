import { withJsonDefaults } from '../../../src/maelstrom/custom-workload.ts';
import type { AnyWorkload } from '../../../src/maelstrom/workload.ts';
import { loadWorkload, workloadNames } from '../../../src/maelstrom/workloads/index.ts';

export const workloads: readonly AnyWorkload[] = (
  await Promise.all(workloadNames.map(loadWorkload))
).map(withJsonDefaults);
