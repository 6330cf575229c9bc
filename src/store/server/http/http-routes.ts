/**
 * The routes of the client port besides gRPC: health, version, metrics and the JSON gateway. An address for metrics has
 * neither gateway nor page.
 */

import { type Registry, textFormat } from '../../../observe/metrics/index.ts';
import { renderStorePage } from '../../../observe/pages/store.ts';
import type { HttpFlags } from '../config/http-flags.ts';
import { apiVersion, clusterVersion } from '../config/version.ts';
import type { Quota } from '../kv/quota.ts';
import type { Problems } from '../log/problems.ts';
import { alarmsOf } from '../maintenance/alarms.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';
import { type Answer, type HttpExchange, send, textAnswer as text } from '../net/http-exchange.ts';
import { probeMethods } from '../net/probes.ts';
import { corsFields, refusalOfHost, refusalOfOrigin } from './access.ts';
import { answerJson, type GatewayOptions, isGatewayPath, routeAt } from './gateway.ts';
import type { RecentFigures } from './recent-figures.ts';

export interface HttpOptions extends GatewayOptions {
  /** Left out at an address for metrics. As in etcd, these flags do not apply there. */
  readonly flags?: HttpFlags | undefined;
  readonly problems: Pick<Problems, 'note'>;
  readonly member: Member;
  readonly registry: Registry;
  readonly recent: RecentFigures;
  /** How large the state may become, in bytes. */
  readonly quota: Quota;
}

const json = (status: number, body: unknown): Answer => ({
  status,
  fields: { 'Content-Type': 'application/json', 'X-Content-Type-Options': 'nosniff' },
  body: JSON.stringify(body),
});

const empty: Answer = { status: 200, fields: {}, body: '' };
const notFound = text(404, '404 page not found\n');
const notAllowed = text(405, 'Method Not Allowed\n');

/** The store's page, cached at the first request. */
let page: string | null = null;

/** A health check waits this long for a quorum, or two election timeouts. In milliseconds. */
const healthTimeoutMs = 5000;

/** If a route fails, this answers with status 500, and rejects. */
export async function answerHttp(options: HttpOptions, exchange: HttpExchange): Promise<void> {
  const { flags, problems } = options;
  const { verb, target } = exchange;
  if (verb === 'OPTIONS' && target === '*') return send(exchange, empty);
  const misdirected = flags && refusalOfHost(flags, exchange, problems);
  if (misdirected) return send(exchange, misdirected);
  const fields = flags ? corsFields(flags, exchange) : {};
  const reply = (answer: Answer): void => send(exchange, answer, fields);
  // Browsers ask in this way what a page may send, and HAProxy whether a server is up.
  if (flags && verb === 'OPTIONS') return reply(empty);
  const place = placeOf(target);
  if (place === null) return reply(text(400, 'malformed address\n'));
  const { path, url } = place;
  // A client has joined a path to an address that ends with a slash.
  if (url.pathname.includes('//')) {
    const clean = url.pathname.replace(/\/+/g, '/') + url.search;
    return reply({ status: 307, fields: { Location: clean }, body: '' });
  }
  if (flags?.hasGateway && isGatewayPath(path)) {
    const foreign = refusalOfOrigin(flags, exchange, problems);
    return foreign ? reply(foreign) : answerJson(options, path, exchange, fields);
  }
  let answer = text(500, 'internal error: see the log of this member\n');
  try {
    const route = routeOf(options, path, url.searchParams);
    if (route === null) answer = notFound;
    else if (verb === 'GET' || verb === 'HEAD' || path === '/metrics') answer = await route();
    else answer = { ...notAllowed, fields: { Allow: 'GET, HEAD', ...notAllowed.fields } };
  } finally {
    reply(answer);
  }
}

/** Whether a request may use the reserve of connections. */
export function isProbeTarget(target: string): boolean {
  const path = placeOf(target)?.path ?? '';
  return !isGatewayPath(path) || probeMethods.has(routeAt(path)?.method ?? '');
}

/** The address of a request, and its path without escapes. Null if it is malformed. */
function placeOf(target: string): { readonly url: URL; readonly path: string } | null {
  try {
    // If the path were resolved against a base URL, two leading slashes would begin a host.
    const url = new URL(target.startsWith('/') ? `http://node${target}` : target);
    return { url, path: decodeURIComponent(url.pathname) };
  } catch {
    return null;
  }
}

function routeOf(
  { member, registry, recent, quota, flags }: HttpOptions,
  path: string,
  query: URLSearchParams,
): (() => Answer | Promise<Answer>) | null {
  const [, kind, only] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(path) ?? [];
  if (kind !== undefined) {
    const excluded = query.getAll('exclude');
    const checks = (kind === 'livez' ? liveChecks : readyChecks(member)).filter(([name]) =>
      only === undefined ? !excluded.includes(name) : name === only,
    );
    if (only !== undefined && checks.length === 0) return null;
    return () => probe(checks, query.has('verbose'));
  }
  switch (path) {
    case '/version':
      return () => {
        const common = clusterVersion(member.machine.roster.level);
        return json(200, { etcdserver: apiVersion, etcdcluster: common, storage: common });
      };
    case '/health':
      return async () => {
        const reason = await faultOf(member, quota, query);
        return json(reason === '' ? 200 : 503, { health: String(reason === ''), reason });
      };
    case '/metrics':
      return () => text(200, textFormat.encode(registry.collect()), 'text/plain; version=0.0.4');
    // etcd shows Go's variables here. The store shows only those of Raft.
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
      return () => json(200, recent.after(query.get('life'), Number(query.get('after'))));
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
async function faultOf(member: Member, quota: Quota, parameters: URLSearchParams): Promise<string> {
  const excluded = parameters.getAll('exclude');
  // A corrupt member does not make the others unhealthy.
  const own = alarmsOf(member, quota).filter(({ memberID }) => memberID === member.id);
  const alarm = own.find(({ name }) => !excluded.includes(name));
  if (alarm !== undefined) return `ALARM ${alarm.name}`;
  if (parameters.get('serializable') !== 'true') {
    return (await isLinearizable(member)) ? '' : 'RAFT NO LEADER';
  }
  return member.machine.isRestorePending ? 'RESTORE NOT FINISHED' : '';
}

type Check = readonly [name: string, isOk: () => boolean | Promise<boolean>];

/** The checks of /livez. */
const liveChecks: readonly Check[] = [['serializable_read', () => true]];

/** The checks of /readyz. */
const readyChecks = (member: Member): readonly Check[] => [
  ['data_corruption', () => !member.isCorrupt()],
  ['serializable_read', () => !member.machine.isRestorePending],
  ['linearizable_read', () => isLinearizable(member)],
  ['non_learner', () => !member.isLearner],
];

async function probe(checks: readonly Check[], isVerbose: boolean): Promise<Answer> {
  const results = await Promise.all(
    checks.map(async ([name, check]) => [name, await check()] as const),
  );
  const isOk = results.every(([, ok]) => ok);
  const lines = results.map(([name, ok]) => `[${ok ? '+' : '-'}]${name} ${ok ? 'ok' : 'failed'}\n`);
  if (isOk && !isVerbose) return text(200, 'ok\n');
  return text(isOk ? 200 : 503, `${lines.join('')}${isOk ? 'ok' : 'not ok'}\n`);
}

function isLinearizable(member: Member): Promise<boolean> {
  return new Promise((resolve) => {
    const timeoutMs = Math.max(healthTimeoutMs, 2 * member.replica.patienceMs());
    const call = { timeoutMs, fail: () => resolve(false) };
    queryAfterRestore(member, () => resolve(true), call);
  });
}
