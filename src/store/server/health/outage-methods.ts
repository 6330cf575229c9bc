/** The calls that a member still serves while it is out of service. */

import { historyMethod, listMethod, spaceMethod } from '../../api/browsing.ts';
import { doctorMethod } from '../../api/doctor.ts';
import { deleteRangeRequest, rangeRequest } from '../../api/kv.ts';
import { drainMethod, memberListRequest, snapshotMethod } from '../../api/maintenance.ts';
import { isSerializable } from '../kv/kv-service.ts';
import { receivedTxn } from '../machine/writes.ts';
import type { Outage } from '../member/outage.ts';

/** The methods that inspect or maintain this particular member, plus authentication. */
export const alwaysServed: ReadonlySet<string> = new Set([
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
  '/etcdserverpb.Auth/Authenticate',
  ...['Status', 'Alarm', 'Defragment', 'Hash', 'HashKV', 'MoveLeader'].map(
    (name) => `/etcdserverpb.Maintenance/${name}`,
  ),
  doctorMethod,
  drainMethod,
  historyMethod,
  listMethod,
  spaceMethod,
]);

/** Streaming RPCs that an outage does not interrupt, because they no longer depend on the Raft log once started. */
export const neverInterrupted: ReadonlySet<string> = new Set([snapshotMethod]);

export type IsServed = (outage: Outage, request: Buffer) => boolean;

/** A partitioned member may hold the last surviving copy of the data, so it still serves local reads. */
const isPartitioned = (outage: Outage): boolean => outage === 'partitioned';

/** A member with a full disk still forwards calls that free space, and relays the leader's results. */
const isDiskFullOutage = (outage: Outage): boolean => outage === 'diskFull';

const isLocalRange: IsServed = (outage, request) =>
  isPartitioned(outage) && rangeRequest.decode(request).serializable;

/** The methods that are served or rejected depending on the outage and the request. Each takes a single request. */
export const servedInOutage: { readonly [path: string]: IsServed } = {
  '/etcdserverpb.Cluster/MemberList': (_, request) =>
    !memberListRequest.decode(request).linearizable,
  '/etcdserverpb.KV/Range': isLocalRange,
  '/etcdserverpb.KV/RangeStream': isLocalRange,
  '/etcdserverpb.KV/Txn': (outage, request) =>
    isPartitioned(outage) && isSerializable(receivedTxn.decode(request)),
  [snapshotMethod]: isPartitioned,
  '/etcdserverpb.KV/Compact': isDiskFullOutage,
  '/etcdserverpb.Lease/LeaseRevoke': isDiskFullOutage,
  // Reject deletions that return the previous values, because the leader does not relay large results.
  '/etcdserverpb.KV/DeleteRange': (outage, request) =>
    isDiskFullOutage(outage) && !deleteRangeRequest.decode(request).prevKv,
};
