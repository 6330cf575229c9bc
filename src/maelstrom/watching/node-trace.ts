/** Writes the trace of a node. */

import { dirname, extname, join, resolve } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import { messageOf } from '../../common/message-of.ts';
import { NodeTrace, type TraceLevel } from '../../observe/trace/index.ts';
import { makeDirectories } from '../../persistence/disk/make-directories.ts';
import { type Observer, realClock } from '../../replica/index.ts';
import { joinHooks } from '../join-hooks.ts';
import type { MaelstromNode } from '../node.ts';
import type { WorkloadObserver } from '../observer.ts';
import type { TestRun } from '../quirks/test-run.ts';

/** What a node's trace contains, and where it is written. */
export interface TraceConfig {
  /** The value of `--trace`, which is the same on all nodes. `traceFile` derives each node's file name from it. */
  readonly path: string;
  readonly level: TraceLevel;
}

/**
 * Returns the path of a node's trace file. Maelstrom starts all nodes with the same command line and working directory,
 * so the node ID is inserted before the extension: `trace.jsonl` becomes `trace.n1.jsonl`, and `traces/` becomes
 * `traces/n1.jsonl`.
 */
export function traceFile(path: string, node: string): string {
  const name = fileName(node);
  if (path.endsWith('/')) return join(path, `${name}.jsonl`);
  const extension = extname(path);
  return `${path.slice(0, path.length - extension.length)}.${name}${extension}`;
}

/** Extends `observer` to write a trace file. Write failures are logged. */
export function withTrace<Machine>(
  node: MaelstromNode,
  config: TraceConfig,
  observer: WorkloadObserver<Machine>,
  run: TestRun,
): WorkloadObserver<Machine> {
  const trace = open(node, config, run);
  if (trace === null) return observer;
  const baseObserver: Observer = {
    onLoaded: (core, initialState) => trace.onLoaded(core, initialState),
    onHalted: (reason, during) => trace.onHalted(reason, during),
  };
  // At trace level `roles`, omit the per-step callbacks to avoid their overhead.
  const tracing: Observer =
    config.level === 'roles'
      ? { ...baseObserver, onRoleChange: (change) => trace.onRoleChange(change) }
      : {
          ...baseObserver,
          onStep: (input, core) => trace.onStep(input, core),
          onDrain: (effects) => trace.onDrain(effects),
          onIdle: () => trace.onIdle(),
        };
  return joinHooks(observer, tracing);
}

function open(node: MaelstromNode, { path, level }: TraceConfig, run: TestRun): NodeTrace | null {
  const file = resolve(run.results ?? '', traceFile(path, node.id));
  const onFailed = (reason: string): void =>
    node.log(`cannot write ${file}, so tracing is disabled: ${reason}`);
  try {
    makeDirectories(dirname(file));
    const trace = new NodeTrace({
      path: file,
      level,
      node: node.id,
      nodes: node.nodeIds,
      run: run.id,
      nowMs: () => performance.timeOrigin + realClock.now(),
      later: setImmediate,
      onFailed,
    });
    if (level === 'full') node.log(`trace in ${file}`);
    process.once('exit', () => trace.flush());
    return trace;
  } catch (error) {
    onFailed(messageOf(error));
    return null;
  }
}
