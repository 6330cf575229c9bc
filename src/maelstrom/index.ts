/**
 * A library for Maelstrom nodes of any workload. It handles requests and replies, and calls other
 * nodes and Maelstrom's services. docs/maelstrom/machines.md shows how to write a workload.
 *
 * ```ts
 * import { errorCodes, MaelstromNode, RpcError } from 'raftwright/maelstrom';
 *
 * const node = new MaelstromNode();
 * node.handle('echo', (body) => {
 *   if (body['echo'] === undefined) throw new RpcError(errorCodes.malformedRequest, 'no echo');
 *   return { type: 'echo_ok', echo: body['echo'] };
 * });
 * await node.run();
 * ```
 */

export type { SnapshotFormat } from '../machine/encoded-snapshots.ts';
export { ExactNumber, type Json } from '../machine/json.ts';
export type { MachineKit } from '../machine/machine-kit.ts';
export type { SessionLimits } from '../machine/sessions.ts';
export type { Definition } from '../observe/metrics/definition.ts';
export type * from '../replica/index.ts';
export { realClock } from '../replica/index.ts';
export { errorCodes, isDefiniteCode, RpcError } from './errors.ts';
export type { Body, MaelstromMessage } from './message.ts';
export {
  type Handler,
  MaelstromNode,
  type NodeObserver,
  type NodeOptions,
  type Reply,
  type RequestContext,
  type RpcOptions,
} from './node.ts';
export type { ServingReplica, ServingSessions, WorkloadObserver } from './observer.ts';
export { errorReply } from './outcome-reply.ts';
export type { MessageSink } from './output.ts';
export { field, integerField, textField } from './request-fields.ts';
export type { ServeOptions } from './serve-options.ts';
export { serveWorkload } from './serve-workload.ts';
export { KeyValueService, TimestampService } from './services.ts';
export type { Asked, MachineGauge, RequestType, Workload } from './workload.ts';
