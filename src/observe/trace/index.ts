/** The exports of the trace module. */

export { coreStartOf, raftOptionsOf } from './core-start.ts';
export { TraceError } from './decode.ts';
export { encodeEvent, encodeHeader } from './encode.ts';
export type * from './format.ts';
export { traceFormat, traceVersion } from './format.ts';
export { coversAllNodes, mergeTraces } from './merge.ts';
export { NodeTrace, type NodeTraceOptions } from './node-trace.ts';
export {
  type LocatedEvent,
  type LocatedTrace,
  readLocatedTrace,
  type Trace,
  withoutLocations,
} from './read-trace.ts';
export { CoreReplay, isNodeEvent, ReplayMismatchError } from './replay.ts';
export { harnessTraceName, nodeTracesName, tracesAt, writeTrace } from './run-traces.ts';
export { eventKinds, innerSchema, schema } from './schema.ts';
export { shivizLines, shivizPattern } from './shiviz.ts';
export { summaryOf } from './summary.ts';
export { FileSink, type LineSink, TraceWriter } from './writer.ts';
