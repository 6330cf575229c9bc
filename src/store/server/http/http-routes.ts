/**
 * The HTTP routes of the client port: health, version, metrics and the JSON gateway. A metrics listener serves neither
 * the gateway nor the web page.
 */

import { type Registry, textFormat } from '../../../observe/metrics/index.ts';
import { renderStorePage } from '../../../observe/pages/store.ts';
import type { HttpFlags } from '../config/http-flags.ts';
import { apiVersion, clusterVersion } from '../config/version.ts';
import { type ReadinessCheck, readinessChecks } from '../health/conditions.ts';
import type { Health } from '../health/health.ts';
import type { Problems } from '../log/problems.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';
import {
  type HttpExchange,
  type HttpResponse,
  send,
  textResponse as text,
} from '../net/http-exchange.ts';
import { probeMethods } from '../net/probes.ts';
import { checkHost, checkOrigin, corsHeaders } from './access.ts';
import { type GatewayOptions, isGatewayPath, routeAt, serveJson } from './gateway.ts';
import type { RecentMetrics } from './recent-metrics.ts';

export interface HttpOptions extends GatewayOptions {
  /** The CORS, host and gateway flags. Undefined for a metrics listener, where they do not apply, as in etcd. */
  readonly flags?: HttpFlags | undefined;
  readonly problems: Pick<Problems, 'note'>;
  readonly member: Member;
  readonly registry: Registry;
  readonly recent: RecentMetrics;
  readonly health: Health;
}

const json = (status: number, body: unknown): HttpResponse => ({
  status,
  fields: { 'Content-Type': 'application/json', 'X-Content-Type-Options': 'nosniff' },
  body: JSON.stringify(body),
});

const empty: HttpResponse = { status: 200, fields: {}, body: '' };
const notFound = text(404, '404 page not found\n');
const notAllowed = text(405, 'Method Not Allowed\n');

/** The HTML of the store's web page, cached at the first request. */
let page: string | null = null;

/** How long a health check waits for a quorum, in milliseconds; raised to two election timeouts if that is longer. */
const healthTimeoutMs = 5000;

/** Serves an HTTP request. If the handler throws, responds with status 500 and rejects the returned promise. */
export async function serveHttp(options: HttpOptions, exchange: HttpExchange): Promise<void> {
  const { flags, problems } = options;
  const { verb, target } = exchange;
  if (verb === 'OPTIONS' && target === '*') return send(exchange, empty);
  const misdirected = flags && checkHost(flags, exchange, problems);
  if (misdirected) return send(exchange, misdirected);
  const fields = flags ? corsHeaders(flags, exchange) : {};
  const reply = (response: HttpResponse): void => send(exchange, response, fields);
  // OPTIONS is used for CORS preflights and HAProxy's health checks.
  if (flags && verb === 'OPTIONS') return reply(empty);
  const parsed = parseTarget(target);
  if (parsed === null) return reply(text(400, 'malformed address\n'));
  const { path, url } = parsed;
  // Redirect paths with a double slash, which occur when a client appends a path to a base URL that ends in a slash.
  if (url.pathname.includes('//')) {
    const clean = url.pathname.replace(/\/+/g, '/') + url.search;
    return reply({ status: 307, fields: { Location: clean }, body: '' });
  }
  if (flags?.hasGateway && isGatewayPath(path)) {
    const originRejection = checkOrigin(flags, exchange, problems);
    return originRejection ? reply(originRejection) : serveJson(options, path, exchange, fields);
  }
  let response = text(500, 'internal error: see the log of this member\n');
  try {
    const route = routeOf(options, path, url.searchParams);
    if (route === null) response = notFound;
    else if (verb === 'GET' || verb === 'HEAD' || path === '/metrics') response = await route();
    else response = { ...notAllowed, fields: { Allow: 'GET, HEAD', ...notAllowed.fields } };
  } finally {
    reply(response);
  }
}

/** Whether a request may use a connection reserved for health checks and operators. */
export function isProbeTarget(target: string): boolean {
  const path = parseTarget(target)?.path ?? '';
  return !isGatewayPath(path) || probeMethods.has(routeAt(path)?.method ?? '');
}

/** Parses a request target into its URL and decoded path. Returns null if it is malformed. */
function parseTarget(target: string): { readonly url: URL; readonly path: string } | null {
  try {
    // If the path were resolved against a base URL, two leading slashes would begin a host.
    const url = new URL(target.startsWith('/') ? `http://node${target}` : target);
    return { url, path: decodeURIComponent(url.pathname) };
  } catch {
    return null;
  }
}

function routeOf(
  { member, registry, recent, health, flags }: HttpOptions,
  path: string,
  query: URLSearchParams,
): (() => HttpResponse | Promise<HttpResponse>) | null {
  const [, kind, singleCheck] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(path) ?? [];
  if (kind !== undefined) {
    const excluded = query.getAll('exclude');
    const selectedChecks = (kind === 'livez' ? liveChecks : readinessChecks).filter((name) =>
      singleCheck === undefined ? !excluded.includes(name) : name === singleCheck,
    );
    if (singleCheck !== undefined && selectedChecks.length === 0) return null;
    return async () => {
      const failed =
        kind === 'livez' ? new Map() : await failedChecks(member, health, selectedChecks);
      return probeResponse(selectedChecks, failed, query.has('verbose'));
    };
  }
  switch (path) {
    case '/version':
      return () => {
        const version = clusterVersion(member.machine.roster.level);
        return json(200, { etcdserver: apiVersion, etcdcluster: version, storage: version });
      };
    case '/health':
      return async () => {
        const reason = await unhealthyReason(member, health, query);
        return json(reason === '' ? 200 : 503, { health: String(reason === ''), reason });
      };
    case '/metrics':
      return () => text(200, textFormat.encode(registry.collect()), 'text/plain; version=0.0.4');
    // etcd serves Go's `expvar` variables at this path. This store serves only the Raft status.
    case '/debug/vars':
      return () => {
        const {
          currentTerm: term,
          commitIndex: commit,
          appliedIndex: applied,
          leader,
        } = member.replica.status();
        const lead = leader === null ? '0' : member.idOfMember(leader).toString(16);
        return json(200, {
          'raft.status': { id: member.id.toString(16), term, commit, lead, applied },
        });
      };
    case '/recent':
      return () =>
        json(200, recent.samplesAfter(query.get('incarnation'), Number(query.get('after'))));
    case '/':
      return () => {
        if (!flags?.hasGateway) return text(200, 'see /metrics, /health, /livez and /readyz\n');
        page ??= renderStorePage();
        return text(200, page, 'text/html');
      };
    default:
      return null;
  }
}

/** Why a member is not healthy; empty if it is. */
async function unhealthyReason(
  member: Member,
  health: Health,
  query: URLSearchParams,
): Promise<string> {
  const fails = (check: ReadinessCheck): boolean =>
    health.readinessBlockers.some((it) => it.failedCheck === check);
  const alarm = health.alarms
    .filter(({ name }) => !query.getAll('exclude').includes(name))
    .find(({ name }) => name === 'NOSPACE' || fails('data_corruption'));
  if (alarm !== undefined) return `ALARM ${alarm.name}`;
  // Liveness probes use `serializable=true`.
  if (query.get('serializable') === 'true')
    return health.evaluate().has('restore') ? 'RESTORE NOT FINISHED' : '';
  if (health.evaluate().has('leader')) return 'RAFT NO LEADER';
  if (await hasReadFailed(member, health)) return 'RAFT NO LEADER';
  return health.readinessBlockers.find(({ alarm }) => alarm === undefined)?.what ?? '';
}

/** The checks that /livez lists. They never fail, because a restart would not fix any of the health conditions. */
const liveChecks: readonly ReadinessCheck[] = ['serializable_read'];

/**
 * Returns the reason for each failing readiness check. Does a linearizable read first, so that it sees the latest
 * state.
 */
async function failedChecks(
  member: Member,
  health: Health,
  selectedChecks: readonly ReadinessCheck[],
) {
  const failed = new Map<ReadinessCheck, string>();
  if (selectedChecks.includes('linearizable_read') && (await hasReadFailed(member, health)))
    failed.set('linearizable_read', 'no quorum has confirmed a read in time');
  for (const { failedCheck, what } of health.evaluate().values())
    if (failedCheck) failed.set(failedCheck, what);
  return failed;
}

function probeResponse(
  selectedChecks: readonly ReadinessCheck[],
  failed: Map<ReadinessCheck, string>,
  isVerbose: boolean,
): HttpResponse {
  const isOk = !selectedChecks.some((name) => failed.has(name));
  const lines = selectedChecks.map((name) =>
    failed.has(name) ? `[-]${name} failed\n   ${failed.get(name)}\n` : `[+]${name} ok\n`,
  );
  if (isOk && !isVerbose) return text(200, 'ok\n');
  return text(isOk ? 200 : 503, `${lines.join('')}${isOk ? 'ok' : 'not ok'}\n`);
}

/**
 * Whether a linearizable read fails or times out. Skips the read and returns false if a health condition already
 * reports the `linearizable_read` check as failed.
 */
async function hasReadFailed(member: Member, health: Health): Promise<boolean> {
  if (health.readinessBlockers.some(({ failedCheck }) => failedCheck === 'linearizable_read'))
    return false;
  return new Promise((resolve) => {
    const timeoutMs = Math.max(healthTimeoutMs, 2 * member.replica.responseTimeoutMs());
    const call = { timeoutMs, fail: () => resolve(true) };
    queryAfterRestore(member, () => resolve(false), call);
  });
}
