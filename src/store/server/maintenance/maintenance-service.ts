/** etcd's maintenance service, and the method that drains a member. */

import type { Method } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { apiError } from '../../api/errors.ts';
import {
  alarmRequest,
  alarmResponse,
  drainMethod,
  emptyMessage,
  hashKvRequest,
  hashKvResponse,
  hashResponse,
  moveLeaderRequest,
  statusResponse,
} from '../../api/maintenance.ts';
import { apiVersion, clusterVersion } from '../config/version.ts';
import type { Member } from '../member.ts';
import { grpcErrorOf, unary } from '../net/unary.ts';
import { alarmsOf } from './alarms.ts';
import { hashOf } from './hash.ts';

export interface MaintenanceOptions {
  /** The size of the member's files, in bytes. */
  readonly storedBytes: () => number;
  /** How large the state may become, in bytes. */
  readonly quotaBytes: number;
  /** Resolves when the member may be stopped. */
  readonly drain: () => Promise<void>;
  /** Called when a client has moved leadership away from this member. */
  readonly onMoved: () => void;
}

export function maintenanceServices(
  member: Member,
  options: MaintenanceOptions,
): [path: string, method: Method][] {
  const { machine, replica } = member;
  /** Never 0, because JSON omits it and clients would see no hash. */
  const hashAt = async (revision: number): Promise<number> =>
    (await hashOf(machine.keyspace.view(), revision)) || 1;
  return [
    [
      '/etcdserverpb.Maintenance/Status',
      unary((_, call) => call.reply(member.header(), statusOf(member, options))),
    ],
    [
      '/etcdserverpb.Maintenance/Alarm',
      unary((bytes, call) => {
        const { action } = alarmRequest.decode(bytes);
        // Alarms clear automatically, but only root may request a change.
        if (action !== 0) member.rightsOf(call)?.demandRoot();
        if (action === 1) throw new GrpcError(codes.unimplemented, 'clients cannot raise alarms');
        const alarms = alarmsOf(member, options.quotaBytes).map(({ memberID, name }) => ({
          ...{ memberID, alarm: alarmTypes[name] },
        }));
        call.reply(member.header(), alarmResponse.encode({ alarms }));
      }),
    ],
    // Does nothing, because the engine reclaims space automatically.
    [
      '/etcdserverpb.Maintenance/Defragment',
      unary((_, call) => call.reply(emptyMessage.encode({}))),
    ],
    [
      '/etcdserverpb.Maintenance/Hash',
      unary((_, call) => {
        hashAt(0).then(
          (hash) => call.reply(member.header(), hashResponse.encode({ hash })),
          (error) => call.fail(grpcErrorOf(error)),
        );
      }),
    ],
    [
      '/etcdserverpb.Maintenance/HashKV',
      unary((bytes, call) => {
        const { revision, compactRevision } = machine.keyspace;
        const hashRevision = hashKvRequest.decode(bytes).revision || revision;
        hashAt(hashRevision).then(
          (hash) => {
            const response = { hash, compactRevision: compactRevision || -1, hashRevision };
            call.reply(member.header(), hashKvResponse.encode(response));
          },
          (error) => call.fail(grpcErrorOf(error)),
        );
      }),
    ],
    [
      '/etcdserverpb.Maintenance/MoveLeader',
      unary((bytes, call) => {
        const { targetID } = moveLeaderRequest.decode(bytes);
        const { membership, leader } = replica.status();
        if (leader !== member.node) throw apiError('notLeader');
        const target = membership.voters.find((node) => member.idOfMember(node) === targetID);
        if (target === undefined) throw apiError('badTransferee');
        const reply = (): void => call.reply(emptyMessage.encode({}));
        if (target === member.node) return reply();
        void replica.transferLeadership(target).then(({ kind }) => {
          if (kind !== 'done') return call.fail(apiError('timedOut'));
          options.onMoved();
          reply();
        });
      }),
    ],
    [
      drainMethod,
      unary((_, call) => {
        void options.drain().then(() => call.reply(emptyMessage.encode({})));
      }),
    ],
  ];
}

const alarmTypes = { NOSPACE: 1, CORRUPT: 2 } as const;

function statusOf(member: Member, options: MaintenanceOptions): Uint8Array {
  const { storedBytes, quotaBytes } = options;
  const { leader, currentTerm, commitIndex, appliedIndex } = member.replica.status();
  const bytes = storedBytes();
  return statusResponse.encode({
    version: apiVersion,
    dbSize: bytes,
    // Clients divide by it.
    dbSizeInUse: Math.max(1, member.machine.keyspace.bytes),
    dbSizeQuota: quotaBytes,
    leader: leader === null ? 0n : member.idOfMember(leader),
    raftIndex: commitIndex,
    raftTerm: currentTerm,
    raftAppliedIndex: appliedIndex,
    errors: [
      ...(leader === null ? ['etcdserver: no leader'] : []),
      ...alarmsOf(member, quotaBytes).map(
        ({ memberID, name }) => `memberID:${memberID} alarm:${name} `,
      ),
    ],
    isLearner: member.isLearner,
    storageVersion: clusterVersion(member.machine.roster.level),
    // Clients read its fields, also when there is no downgrade.
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
}
