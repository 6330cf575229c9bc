/** Lists the settings of a harness run for its report. */

import type { Latency } from '../../model/network/latency.ts';

/** The harness options that the report shows. */
export interface ReportedOptions {
  readonly bin: string;
  readonly args: readonly string[];
  readonly nodes: readonly string[];
  readonly concurrency: number;
  readonly rate: number;
  readonly latency: Latency;
  readonly faults: readonly string[];
  readonly nemesisIntervalSeconds: number;
  readonly isolateLeader?: boolean;
  readonly play?: boolean;
  readonly timeLimitSeconds: number;
  readonly seed: number;
}

export function harnessSettings(options: ReportedOptions): (readonly [string, string])[] {
  const { bin, args, nodes, latency, seed, rate, concurrency } = options;
  const { faults: kinds, nemesisIntervalSeconds, timeLimitSeconds } = options;
  const faults = `${kinds.join(', ')}; each kind every ${nemesisIntervalSeconds} s on average`;
  const first = options.isolateLeader === true ? 'leader isolation, then ' : '';
  const changes = options.play === true ? ' at the start; the timeline shows any changes' : '';
  return [
    ['node program', [bin, ...args].join(' ')],
    ['nodes', nodes.join(' ')],
    ['clients', String(concurrency)],
    ['rate', `${rate} operations per second, for ${timeLimitSeconds} s`],
    ['latency between servers', `${latency.meanMs} ms, ${latency.distribution}${changes}`],
    ['faults', options.play === true ? 'manual' : first + (kinds.length > 0 ? faults : 'none')],
    ['seed', String(seed)],
  ];
}
