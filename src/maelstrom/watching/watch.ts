/** Sets up a node's log, trace and metrics. Each is loaded only if it is used. */

import { joinHooks } from '../join-hooks.ts';
import type { MaelstromNode } from '../node.ts';
import type { NodeFlags } from '../node-flags.ts';
import type { Watchers } from '../observer.ts';
import type { TestRun } from '../quirks/test-run.ts';
import type { AnyWorkload } from '../workload.ts';
import { loggingObserver } from './node-logging.ts';

export interface WatchOptions {
  readonly workload: AnyWorkload;
  readonly flags: NodeFlags;
  readonly run: TestRun;
  readonly env: { readonly [name: string]: string | undefined };
}

/** Call this after `init`, because files and ports are named after the node. */
export async function watch(node: MaelstromNode, options: WatchOptions): Promise<Watchers> {
  const { flags, run, env } = options;
  let observer = loggingObserver(node);
  if (flags.experiments.staleReads)
    node.log('WARNING: with --stale-reads, reads are not linearizable');
  if (flags.trace !== null) {
    const { withTrace } = await import('./node-trace.ts');
    observer = withTrace(node, flags.trace, observer, run);
  }
  const { RAFTWRIGHT_APPLIED: appliedFolder } = env;
  if (appliedFolder) {
    const { recordApplied } = await import('./applied-order.ts');
    observer = joinHooks(observer, recordApplied(appliedFolder, node.id));
  }
  const isSampled =
    flags.metricsSamples === null
      ? run.launcher === 'maelstrom' && node.hasProcessStreams
      : flags.metricsSamples !== 'off';
  if (!isSampled && flags.metricsPort === null) return { observer, wal: {} };
  const { startMetrics } = await import('./start-metrics.ts');
  const metrics = await startMetrics(node, options);
  return { observer: joinHooks(metrics.observer, observer), wal: metrics.wal };
}
