/** Replicas on virtual time, with a network whose losses the test controls. */

import assert from 'node:assert/strict';
import { ClusterReplica } from '../../src/cluster/replica/cluster-replica.ts';
import { NodeClock } from '../../src/lab/model/time/node-clock.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { SessionCommand } from '../../src/machine/session-command.ts';
import { type SessionLimits, SessionMachine } from '../../src/machine/sessions.ts';
import type { LogStore } from '../../src/persistence/log-store.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { asNodeId, defaultSettings, membershipOf, type Settings } from '../../src/raft/index.ts';
import type { Observer, Operation, Outcome, ReplicaMessage } from '../../src/replica/index.ts';

/** A state machine that adds numbers, and returns the total for every command and query. The command 666 throws. */
export class Sum {
  total = 0;

  apply(command: number): number {
    if (command === 666) throw new Error('this machine cannot count that');
    this.total += command;
    return this.total;
  }

  query(_query: 'sum'): number {
    return this.total;
  }

  snapshot(): Uint8Array {
    return new TextEncoder().encode(String(this.total));
  }

  restore(snapshot: Uint8Array): void {
    this.total = Number(new TextDecoder().decode(snapshot));
  }
}

export type SumReplica = ClusterReplica<number, 'sum', number>;
export type SumMessage = ReplicaMessage<number, number>;
export type SumStore = LogStore<SessionCommand<number>>;
/** An in-memory log store for a `Sum` replica. */
export class SumMemoryStore extends MemoryStore<SessionCommand<number>> {}

/** Wraps the machine in sessions, as a replica requires. */
export function withSessions(
  machine: Sum,
  limits: Partial<SessionLimits> = {},
): SessionMachine<number, 'sum', number> {
  return new SessionMachine(machine, {
    limits,
    sizeOf: () => 8,
    results: {
      encode: (result) => new TextEncoder().encode(String(result)),
      decode: (data) => Number(new TextDecoder().decode(data)),
    },
  });
}

export interface Member {
  readonly id: string;
  readonly replica: SumReplica;
  readonly machine: Sum;
  /** Pausing this simulates a stall of the replica's process. */
  readonly clock: NodeClock;
}

export interface ReplicaCluster {
  readonly clock: VirtualClock;
  readonly members: readonly Member[];
  /** Messages that satisfy this are lost. */
  shouldDrop: (message: SumMessage) => boolean;
  /** All sent messages, including lost ones. */
  readonly sent: SumMessage[];
}

export interface ReplicaClusterOptions {
  readonly store?: (id: string) => SumStore;
  readonly observer?: (id: string) => Observer;
  readonly delayMs?: number;
  readonly maxOpenRequests?: number;
  readonly maxUnappliedBytes?: number;
  readonly machine?: () => Sum;
  readonly isLargeResult?: (sum: number) => boolean;
  readonly settings?: Settings;
  readonly priorityOf?: (id: string) => number;
  readonly limits?: Partial<SessionLimits>;
  /** The initial voters. Default: all nodes. */
  readonly voters?: number;
}

export const add = (command: number): Operation<number, 'sum'> => ({ kind: 'command', command });
export const sum: Operation<number, 'sum'> = { kind: 'query', query: 'sum' };

export async function start(
  size: number,
  options: ReplicaClusterOptions = {},
): Promise<ReplicaCluster> {
  const clock = new VirtualClock();
  const ids = Array.from({ length: size }, (_, position) => `n${position + 1}`);
  const members: Member[] = [];
  const cluster: ReplicaCluster = { clock, members, shouldDrop: () => false, sent: [] };
  for (const [position, id] of ids.entries()) {
    const machine = options.machine?.() ?? new Sum();
    const nodeClock = new NodeClock({ clock, rate: 1, deferMs: 0 });
    const replica = await ClusterReplica.start<number, 'sum', number>({
      id: asNodeId(id),
      membership: membershipOf(ids.slice(0, options.voters).map(asNodeId)),
      seed: position,
      machine: withSessions(machine, options.limits),
      sizeOf: () => 8,
      store: options.store?.(id) ?? new SumMemoryStore(),
      transport: {
        send(message) {
          cluster.sent.push(message);
          if (cluster.shouldDrop(message)) return;
          clock.after(options.delayMs ?? 1, () => {
            const receiver = members.find((member) => member.id === message.to);
            receiver?.clock.perform(() => receiver.replica.receive(message));
          });
        },
      },
      clock: nodeClock,
      ...(options.observer === undefined ? {} : { observer: options.observer(id) }),
      ...(options.isLargeResult && { isLargeResult: options.isLargeResult }),
      ...(options.maxUnappliedBytes && { maxUnappliedBytes: options.maxUnappliedBytes }),
      settings: {
        ...(options.settings ?? defaultSettings),
        ...(options.priorityOf && { priority: options.priorityOf(id) }),
      },
      ...(options.maxOpenRequests === undefined
        ? {}
        : { maxOpenRequests: options.maxOpenRequests }),
    });
    members.push({ id, replica, machine, clock: nodeClock });
  }
  return cluster;
}

export async function withLeader(
  size: number,
  options: ReplicaClusterOptions = {},
): Promise<ReplicaCluster> {
  const cluster = await start(size, options);
  await cluster.clock.advance(1500);
  assert.ok(leaderOf(cluster) !== undefined, 'a leader is elected within 1500 ms');
  return cluster;
}

export function leaderOf({ members }: ReplicaCluster): Member | undefined {
  return members.find(({ replica }) => replica.status().role === 'leader');
}

export function followersOf(cluster: ReplicaCluster): Member[] {
  return cluster.members.filter((member) => member !== leaderOf(cluster));
}

export function leaderAndFollower(cluster: ReplicaCluster): { leader: Member; follower: Member } {
  const leader = leaderOf(cluster);
  const [follower] = followersOf(cluster);
  assert.ok(leader !== undefined && follower !== undefined);
  return { leader, follower };
}

export function isolate(cluster: ReplicaCluster, member: Member): void {
  cluster.shouldDrop = ({ from, to }) => from === member.id || to === member.id;
}

/** Returns a getter for a request's outcome, which is undefined while it is pending. */
export function watch(
  promise: Promise<Outcome<number>> | undefined,
): () => Outcome<number> | undefined {
  let outcome: Outcome<number> | undefined;
  void promise?.then((settled) => {
    outcome = settled;
  });
  return () => outcome;
}

/** Returns the result of a successful operation, and otherwise undefined. */
export function resultOf(outcome: Outcome<number> | undefined): number | undefined {
  return outcome?.kind === 'done' ? outcome.result : undefined;
}

/** Submits an operation, advances time, and returns the outcome, or undefined if it is still pending. */
export async function submit(
  cluster: ReplicaCluster,
  member: Member,
  operation: Operation<number, 'sum'>,
  waitMs = 900,
): Promise<Outcome<number> | undefined> {
  const outcome = watch(member.replica.submit(operation, 900));
  await cluster.clock.advance(waitMs);
  return outcome();
}
