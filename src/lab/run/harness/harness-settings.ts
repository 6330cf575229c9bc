/** Lists the settings of a harness run for its report and its trace. */

import type { TraceHeader } from '../../../observe/trace/index.ts';
import type { Latency } from '../../model/network/latency.ts';
import type { HarnessOptions } from './harness-options.ts';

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
  const { bin, args, nodes, seed, rate, concurrency } = options;
  const { faults: kinds, nemesisIntervalSeconds, timeLimitSeconds } = options;
  const faults = `${kinds.join(', ')}; each kind every ${nemesisIntervalSeconds} s on average`;
  const first = options.isolateLeader === true ? 'leader isolation, then ' : '';
  return [
    ['node program', [bin, ...args].join(' ')],
    ['nodes', nodes.join(' ')],
    ['clients', String(concurrency)],
    ['rate', `${rate} operations per second, for ${timeLimitSeconds} s`],
    ['latency between servers', describeLatency(options)],
    ['faults', options.play === true ? 'manual' : first + (kinds.length > 0 ? faults : 'none')],
    ['seed', String(seed)],
  ];
}

function describeLatency({ latency, play }: Pick<ReportedOptions, 'latency' | 'play'>): string {
  const changes = play === true ? ' at the start; the timeline shows any changes' : '';
  return `${latency.meanMs} ms, ${latency.distribution}${changes}`;
}

/** Returns the run's settings for the trace header. */
export function traceSettingsOf(options: HarnessOptions): TraceHeader['about'] {
  const { workload, bin, args, seed, rate, concurrency, messageCostMs, faults } = options;
  return {
    workload: workload.name,
    'node program': [bin, ...args].join(' '),
    seed: String(seed),
    rate: String(rate),
    clients: String(concurrency),
    latency: describeLatency(options),
    // This key is stored in traces, so it must not change.
    'processor time for a message': `${messageCostMs} ms`,
    faults:
      [...(options.isolateLeader === true ? ['leader isolation'] : []), ...faults].join(', ') ||
      (options.play === true ? 'manual' : 'none'),
  };
}
