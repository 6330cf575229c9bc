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

export type { Batch } from '../machine/batches.ts';
export { ExactNumber, type Json, type JsonObject } from '../machine/json.ts';
export type { Observer } from '../replica/observer.ts';
export type { CustomWorkload, Exchange } from './custom-workload.ts';
export { errorCodes, RpcError } from './errors.ts';
export type { Body, MaelstromMessage } from './message.ts';
export { MaelstromNode } from './node.ts';
export type { Handler, NodeObserver, NodeOptions, Reply, RequestContext } from './node-options.ts';
export type { WorkloadObserver } from './observer.ts';
export { errorReply } from './outcome-reply.ts';
export type { MessageSink } from './output.ts';
export { integerField, textField } from './request-fields.ts';
export type { RpcOptions } from './rpcs.ts';
export type { ServeOptions } from './serve-options.ts';
export { serveWorkload } from './serve-workload.ts';
export { KeyValueService, TimestampService } from './services.ts';
export type { Logged } from './stored-workload.ts';
export type { Asked, MachineGauge, RequestType, Workload } from './workload.ts';
