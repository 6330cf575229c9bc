/**
 * Collects health reports from as many members as possible: first from all endpoints, then from members still missing.
 */

import { formatAddress, urlAddress } from '../../../common/socket-address.ts';
import { after } from '../../../common/timers.ts';
import { diagnosis, doctorMethod, knownMember, type Report, report } from '../../api/doctor.ts';
import {
  type Member,
  memberListResponse,
  type StatusResponse,
  statusResponse,
} from '../../api/maintenance.ts';
import type { Channel } from '../../client/channel.ts';
import { ClosedByServer } from '../../client/connecting.ts';
import { StoreError } from '../../client/index.ts';
import type { GrpcClient } from '../../rpc/grpc/client.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Headers } from '../../rpc/http2/header-table.ts';
import { explanationOf, type Session } from './session.ts';

/** Describes why an endpoint did not return a health report. */
export interface Failure {
  readonly endpoint: string;
  /**
   * `silent`: nothing responds at the endpoint. `waiting`: a member is running, but has not authenticated the user.
   * `refused`: any other error.
   */
  readonly kind: 'silent' | 'waiting' | 'refused';
  readonly reason: string;
}

export interface CollectedReports {
  /** The health reports, at most one per member. */
  readonly reports: readonly Report[];
  /** The failures of the endpoints that the user has named. */
  readonly failures: readonly Failure[];
  /** The endpoints that belong to a different cluster than the members in `reports`. */
  readonly foreignEndpoints: readonly string[];
}

/** The status and member list from a server that does not implement the doctor RPC, such as etcd. */
interface BasicStatus {
  readonly status: StatusResponse;
  readonly members: readonly Member[];
}

interface EndpointResponse {
  readonly endpoint: string;
  /** The health reports of the member at this endpoint (first) and of its peers. */
  readonly reports: readonly Report[];
  readonly basicStatus?: BasicStatus;
}

/**
 * How long to keep waiting for the other members after the first one has responded, as a fraction of the command
 * timeout. With the default timeout, the wait is 2 s. A member can be this slow because it waits up to a second for its
 * peers, and may first have to verify a password.
 */
const graceFraction = 0.4;

/**
 * The wait for the remaining members is extended by this many round trips on the slowest link, to allow for the TCP and
 * TLS handshakes, authentication, the doctor RPC, and the member's requests to its peers.
 */
const graceRoundTrips = 6;

const empty = new Uint8Array(0);

export async function collectReports(session: Session): Promise<CollectedReports> {
  const responses: EndpointResponse[] = [];
  const failures = new Map<string, Failure>();
  const queries = new Map<string, Promise<void>>();
  let isFinished = false;
  const { promise: timedOut, resolve: onTimeout } = Promise.withResolvers<void>();
  // Add the allowance for network latency only when the timeout expires, because round-trip times are unknown until the
  // connections are open.
  let cancel = after(session.timeoutMs, () => {
    cancel = after(session.latencyAllowanceMs, onTimeout);
  });
  const queryEndpoint = async (urls: readonly string[]): Promise<void> => {
    const endpoint = urls.join();
    // Records the failure that is reported for this endpoint if the query times out at its current stage.
    const setTimeoutFailure = (kind: Failure['kind'], reason: string): void =>
      void failures.set(endpoint, { endpoint, kind, reason: `${endpoint}: ${reason}` });
    let isConnecting = false;
    try {
      setTimeoutFailure('silent', 'timed out waiting for a response');
      const channel = session.channel(urls);
      isConnecting = true;
      const client = await channel.connected();
      isConnecting = false;
      const response = await queryMember(channel, client, () =>
        setTimeoutFailure('waiting', 'the member is running, but has not authenticated the user'),
      );
      if (isFinished) return;
      failures.delete(endpoint);
      if (responses.push({ endpoint, ...response }) === 1) {
        cancel();
        cancel = after(
          graceFraction * session.timeoutMs + graceRoundTrips * maxRoundTripMs(response),
          onTimeout,
        );
      }
      await Promise.all(urlsOfMissingMembers(responses).map(queryOnce));
    } catch (error) {
      const reason = explanationOf(error);
      const kind = isUnreachable(error) ? 'silent' : 'refused';
      failures.set(endpoint, {
        endpoint,
        kind,
        // A connection error already includes the address, so it needs no prefix.
        reason: isConnecting ? reason : `${endpoint}: ${reason}`,
      });
    }
  };
  /** Queries the member at these URLs, unless a query to that member has already been started. */
  const queryOnce = async (urls: readonly string[]): Promise<void> => {
    if (queries.has(urls.join()) || urls.some((url) => queries.has(hostOf(url)))) return;
    const pending = queryEndpoint(urls);
    for (const key of [urls.join(), ...urls.map(hostOf)]) queries.set(key, pending);
    await pending;
  };
  await Promise.race([timedOut, Promise.all(session.endpoints.map((url) => queryOnce([url])))]);
  isFinished = true;
  cancel();
  return {
    ...mergeReports(responses),
    failures: session.endpoints.flatMap((endpoint) => failures.get(endpoint) ?? []),
  };
}

/** The longest round-trip time between any two members in these health reports, in milliseconds. */
export const maxRoundTripMs = ({ reports }: Pick<EndpointResponse, 'reports'>): number =>
  Math.max(0, ...reports.flatMap(({ links }) => links.map((link) => link.roundTripMicros / 1000)));

/** Normalizes an endpoint or a URL to `host:port`. */
export function hostOf(url: string): string {
  const rest = url.replace(/^\w+:\/\/|\/$/g, '');
  const { host, port } = urlAddress(`store://${rest}`) ?? {};
  return host && port ? formatAddress({ host, port }) : rest;
}

const isUnreachable = (error: unknown): boolean =>
  (error instanceof GrpcError || error instanceof StoreError) &&
  (error.code === codes.unavailable || error.code === codes.deadlineExceeded) &&
  !(error instanceof ClosedByServer);

/**
 * Requests health reports from one member, without retries. The request is sent both with and without credentials,
 * because authentication needs a quorum and may be disabled.
 *
 * @param onLogin called when the anonymous call fails, so that the result depends on authentication
 */
async function queryMember(
  channel: Channel,
  client: GrpcClient,
  onLogin: () => void,
): Promise<Omit<EndpointResponse, 'endpoint'>> {
  const authenticated = channel.metadata().then((metadata) => {
    if (metadata.length > 0) return queryWithMetadata(client, metadata);
    return anonymous;
  });
  const anonymous = queryWithMetadata(client, []);
  void anonymous.catch(onLogin);
  return Promise.any([authenticated, anonymous]).catch(() => authenticated);
}

async function queryWithMetadata(
  client: GrpcClient,
  metadata: Headers,
): Promise<Omit<EndpointResponse, 'endpoint'>> {
  const call = (path: string): Promise<Buffer> => client.unary(path, empty, { metadata });
  try {
    return { reports: diagnosis.decode(await call(doctorMethod)).reports };
  } catch (error) {
    if (!(error instanceof GrpcError) || error.code !== codes.unimplemented) throw error;
    const status = statusResponse.decode(await call('/etcdserverpb.Maintenance/Status'));
    const { members } = memberListResponse.decode(await call('/etcdserverpb.Cluster/MemberList'));
    return { reports: [], basicStatus: { status, members } };
  }
}

/** Returns the client URLs of each member whose health report has not been received yet. */
function urlsOfMissingMembers(responses: readonly EndpointResponse[]): (readonly string[])[] {
  const { reports } = mergeReports(responses);
  return reports
    .flatMap(({ members }) => members)
    .filter(({ node }) => !reports.some((one) => one.node === node))
    .map(({ listed }) => listed?.clientURLs ?? [])
    .filter((urls) => urls.length > 0);
}

/**
 * Merges the health reports from all endpoints. If they come from several clusters, keeps only the cluster that sent
 * the most reports.
 */
function mergeReports(responses: readonly EndpointResponse[]): Omit<CollectedReports, 'failures'> {
  const full = responses.flatMap(({ reports }) => reports);
  const countOf = ({ cluster }: Report): number =>
    cluster === '' ? 0 : full.filter((other) => other.cluster === cluster).length;
  const [best] = full.toSorted((a, b) => countOf(b) - countOf(a));
  const isSameCluster = ({ cluster }: Report): boolean =>
    cluster === '' || cluster === best?.cluster;
  const sameClusterReports = full.filter(isSameCluster);
  const basicStatuses = responses.flatMap(({ basicStatus }) => basicStatus ?? []);
  // A `BasicStatus` identifies members only by ID, so look up their node names in a full health report, if any.
  const knownMembers =
    (best ?? (basicStatuses[0] && reportOf(basicStatuses[0], [])))?.members ?? [];
  const isKnown = ({ status }: BasicStatus): boolean =>
    knownMembers.some(({ listed }) => listed?.ID === status.header?.memberId);
  const all = [
    ...sameClusterReports,
    ...basicStatuses.filter(isKnown).map((basicStatus) => reportOf(basicStatus, knownMembers)),
  ];
  return {
    reports: all.filter((one, at) => all.findIndex(({ node }) => node === one.node) === at),
    foreignEndpoints: responses
      .filter(
        ({ reports, basicStatus }) =>
          !reports.every(isSameCluster) || (basicStatus && !isKnown(basicStatus)),
      )
      .map(({ endpoint }) => endpoint),
  };
}

function reportOf({ status, members }: BasicStatus, knownMembers: Report['members']): Report {
  const nodeOf = (id = 0n): string =>
    knownMembers.find(({ listed }) => listed?.ID === id)?.node ??
    (id === 0n ? '' : id.toString(16));
  const memberId = status.header?.memberId;
  const hasAlarm = (id: bigint, name: string): boolean =>
    status.errors.some((error) => error.includes(`memberID:${id} alarm:${name}`));
  return report.create({
    node: nodeOf(memberId),
    isBrief: true,
    takesPart: true,
    term: status.raftTerm,
    leader: nodeOf(status.leader),
    commitIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    isFull: status.errors.some((error) => error.includes('alarm:NOSPACE')),
    stateBytes: status.dbSizeInUse,
    quotaBytes: status.dbSizeQuota,
    revision: status.header?.revision ?? 0,
    members: members.map((listed) =>
      knownMember.create({
        node: nodeOf(listed.ID),
        listed,
        isVoter: !listed.isLearner,
        isCorrupt: hasAlarm(listed.ID, 'CORRUPT'),
      }),
    ),
  });
}
