/** Finds Debian's Prometheus and promtool for the tests. */

import { spawnSync } from 'node:child_process';
import { hangMs } from '../../support/process.ts';

/** The `skip` option: a reason if Prometheus or promtool is missing, and otherwise false. */
export const withoutPrometheus: string | false = ['prometheus', 'promtool'].every(
  (tool) => spawnSync(tool, ['--version']).status === 0,
)
  ? false
  : 'prometheus is not installed: make tools';

export interface PromtoolResult {
  readonly isSuccess: boolean;
  readonly output: string;
}

export function promtool(...args: readonly string[]): PromtoolResult {
  const { status, stdout, stderr } = spawnSync('promtool', args, {
    encoding: 'utf8',
    timeout: hangMs,
  });
  return { isSuccess: status === 0, output: `${stdout}\n${stderr}` };
}
