/** How a member that is out of service treats each method. */

import { historyMethod, listMethod, spaceMethod } from '../../api/browsing.ts';
import { doctorMethod } from '../../api/doctor.ts';
import { deleteRangeRequest, rangeRequest } from '../../api/kv.ts';
import { drainMethod, memberListRequest } from '../../api/maintenance.ts';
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

/** The calls that etcd's Go client and this package's client repeat on another member after an interruption. */
export const resumedByClients: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Watch/Watch',
  '/etcdserverpb.Lease/LeaseKeepAlive',
]);

/**
 * The open calls that an outage ends. The others have a timeout, or no longer depend on the log. A client could not
 * repeat an interrupted write, which may still succeed.
 */
export const interruptible: ReadonlySet<string> = new Set([
  ...resumedByClients,
  '/etcdserverpb.KV/RangeStream',
  '/v3lockpb.Lock/Lock',
  '/v3electionpb.Election/Campaign',
  '/v3electionpb.Election/Observe',
]);

type IsServed = (outage: Outage, request: Buffer) => boolean;

/** A partitioned member may hold the last surviving copy of the data, so it still serves local reads. */
const isPartitioned = (outage: Outage): boolean => outage === 'partitioned';

/** A member with a full disk still forwards calls that free space, and relays the leader's results. */
const isDiskFullOutage = (outage: Outage): boolean => outage === 'diskFull';

/** The unary methods that are served or rejected depending on the outage and the request. */
export const servedInOutage: { readonly [path: string]: IsServed } = {
  '/etcdserverpb.Cluster/MemberList': (_, request) =>
    !memberListRequest.decode(request).linearizable,
  '/etcdserverpb.KV/Range': (outage, request) =>
    isPartitioned(outage) && rangeRequest.decode(request).serializable,
  '/etcdserverpb.KV/Txn': (outage, request) =>
    isPartitioned(outage) && isSerializable(receivedTxn.decode(request)),
  '/etcdserverpb.KV/Compact': isDiskFullOutage,
  '/etcdserverpb.Lease/LeaseRevoke': isDiskFullOutage,
  // Reject deletions that return the previous values, because the leader does not relay large results.
  '/etcdserverpb.KV/DeleteRange': (outage, request) =>
    isDiskFullOutage(outage) && !deleteRangeRequest.decode(request).prevKv,
};
