/**
 * Raft for your own program: a replicated state machine.
 *
 * ```ts
 * import { startNode, type StateMachine, TcpNetwork } from 'raftwright';
 *
 * class Counter implements StateMachine<number, undefined, number, number> {
 *   #total = 0;
 *   apply(amount: number): number {
 *     this.#total += amount;
 *     return this.#total;
 *   }
 *   query(): number {
 *     return this.#total;
 *   }
 *   snapshot(): number {
 *     return this.#total;
 *   }
 *   restore(snapshot: number): void {
 *     this.#total = snapshot;
 *   }
 * }
 *
 * const addresses = { a: '10.0.0.1:7000', b: '10.0.0.2:7000', c: '10.0.0.3:7000' };
 * const node = await startNode({
 *   id: 'a',
 *   nodes: Object.keys(addresses),
 *   machine: () => new Counter(),
 *   storage: { directory: '/var/lib/counter' },
 *   network: new TcpNetwork({ addresses }),
 * });
 * console.log(await node.command(5), await node.query());
 * ```
 *
 * docs/library/start.md has the details. Types from lower layers are exported as types only.
 */

export type { RejoinRole } from '../cluster/identity/former-roles.ts';
export type { Standing } from '../cluster/identity/standing.ts';
export type { Checkpoint, Gate, GatedConnection } from '../cluster/transport/gate.ts';
export { LocalNetwork, type LocalNetworkOptions } from '../cluster/transport/local-network.ts';
export type { Lane, Links, Network, NetworkPlace } from '../cluster/transport/network.ts';
export type { TcpNetworkOptions, TcpObserver, Verifier } from '../cluster/transport/tcp/options.ts';
export { TcpNetwork } from '../cluster/transport/tcp-network.ts';
export type { Json, JsonObject } from '../machine/json.ts';
export { bytesFormat, jsonFormat } from '../machine/json-format.ts';
export { linesFormat } from '../machine/lines-format.ts';
export type { Assembler, StateMachine } from '../machine/machine.ts';
export { type Cancel, type Clock, realClock } from '../replica/clock.ts';
export type { Operation, Outcome, RefusedReason, UnknownReason } from '../replica/operation.ts';
export type { LinkMeasures } from '../replica/transport.ts';
export type { Divergence } from './divergence/divergence.ts';
export { type ControlReason, OperationError, type OperationReason } from './errors.ts';
export type { Format, Formats } from './formats.ts';
export type { NodeMetrics } from './instruments.ts';
export type { LoggedCommand } from './machine/logged-command.ts';
export type { Text } from './machine/text.ts';
export type { NodeObserver, NodeOptions, Storage } from './node-options.ts';
export {
  type Asking,
  type BackupOptions,
  type NodeStatus,
  type OperationOptions,
  RaftNode,
} from './raft-node.ts';
export type { CorruptionEvent } from './repair/corruption-event.ts';
export { startNode } from './start-node.ts';
