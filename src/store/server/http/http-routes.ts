/**
 * The routes of the client port besides gRPC: health, version, metrics and the JSON gateway. An address for metrics has
 * no methods, and so neither gateway nor page.
 */

import { type Registry, textFormat } from '../../../observe/metrics/index.ts';
import { renderStorePage } from '../../../observe/pages/store.ts';
import { queryAfterRestore } from '../backup/first-start.ts';
import { apiVersion, clusterVersion } from '../config/version.ts';
import { alarmsOf } from '../maintenance/alarms.ts';
import type { Member } from '../member.ts';
import { answerJson, type GatewayOptions, isGatewayPath } from './gateway.ts';
import type { HttpExchange } from './http-exchange.ts';
import type { RecentFigures } from './recent-figures.ts';

export interface HttpOptions extends GatewayOptions {
  readonly member: Member;
  readonly registry: Registry;
  readonly recent: RecentFigures;
  /** How large the state may become, in bytes. */
  readonly quotaBytes: number;
}

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

const json = (status: number, body: unknown): Answer => ({
  status,
  type: 'application/json',
  body: JSON.stringify(body),
});

const text = (status: number, body: string): Answer => ({
  status,
  type: 'text/plain; charset=utf-8',
  body,
});

/** The store's page, cached at the first request. */
let page: string | null = null;

/** How long a health check waits for a quorum, in milliseconds. */
const healthTimeoutMs = 5000;

/** If a route fails, this answers with status 500, and rejects. */
export async function answerHttp(options: HttpOptions, exchange: HttpExchange): Promise<void> {
  const isUrl = URL.canParse(exchange.target, 'http://node');
  const url = isUrl ? new URL(exchange.target, 'http://node') : null;
  if (url !== null && isGatewayPath(url.pathname) && options.methods.size > 0) {
    return answerJson(options, url.pathname, exchange);
  }
  let answer = text(500, 'internal error: see the log of this member\n');
  try {
    answer =
      url === null ? text(400, 'malformed address\n') : await answerTo(options, exchange.verb, url);
  } finally {
    send(exchange, answer);
  }
}

function send(exchange: HttpExchange, answer: Answer): void {
  exchange.begin(answer.status, {
    'Content-Type': answer.type,
    'X-Content-Type-Options': 'nosniff',
  });
  exchange.write(exchange.verb === 'HEAD' ? '' : answer.body);
  exchange.end();
}

async function answerTo(
  { member, registry, recent, quotaBytes, methods }: HttpOptions,
  verb: string,
  url: URL,
): Promise<Answer> {
  if (verb !== 'GET' && verb !== 'HEAD') return text(405, 'method not allowed\n');
  const [, kind, only] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(url.pathname) ?? [];
  if (kind !== undefined) {
    return probe(url, kind === 'livez' ? liveChecks : readyChecks(member), only);
  }
  switch (url.pathname) {
    case '/version': {
      const common = clusterVersion(member.machine.roster.level);
      return json(200, { etcdserver: apiVersion, etcdcluster: common, storage: common });
    }
    case '/health': {
      const reason = await faultOf(member, quotaBytes, url.searchParams);
      return json(reason === '' ? 200 : 503, { health: String(reason === ''), reason });
    }
    case '/metrics':
      return {
        status: 200,
        type: 'text/plain; version=0.0.4; charset=utf-8',
        body: textFormat.encode(registry.collect()),
      };
    case '/recent': {
      const { searchParams } = url;
      return json(200, recent.after(searchParams.get('life'), Number(searchParams.get('after'))));
    }
    case '/':
      if (methods.size === 0) return text(200, 'see /metrics, /health, /livez and /readyz\n');
      page ??= renderStorePage();
      return { status: 200, type: 'text/html; charset=utf-8', body: page };
    default:
      return text(404, '404 page not found\n');
  }
}

/** Why a member is not healthy; empty if it is. */
async function faultOf(
  member: Member,
  quotaBytes: number,
  parameters: URLSearchParams,
): Promise<string> {
  const excluded = parameters.getAll('exclude');
  // A corrupt member does not make the others unhealthy.
  const own = alarmsOf(member, quotaBytes).filter(({ memberID }) => memberID === member.id);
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
  // Such a member refuses its clients.
  ['data_corruption', () => !member.machine.roster.corrupt.has(member.node)],
  ['serializable_read', () => !member.machine.isRestorePending],
  ['linearizable_read', () => isLinearizable(member)],
  ['non_learner', () => !member.isLearner],
];

/** @param only the name of a single check, if the path has one */
async function probe(url: URL, all: readonly Check[], only: string | undefined): Promise<Answer> {
  const excluded = url.searchParams.getAll('exclude');
  const wanted = all.filter(([name]) =>
    only === undefined ? !excluded.includes(name) : name === only,
  );
  if (only !== undefined && wanted.length === 0) return text(404, '404 page not found\n');
  const results = await Promise.all(
    wanted.map(async ([name, check]) => [name, await check()] as const),
  );
  const isOk = results.every(([, ok]) => ok);
  const lines = results.map(([name, ok]) => `[${ok ? '+' : '-'}]${name} ${ok ? 'ok' : 'failed'}\n`);
  if (isOk && !url.searchParams.has('verbose')) return text(200, 'ok\n');
  return text(isOk ? 200 : 503, `${lines.join('')}${isOk ? 'ok' : 'not ok'}\n`);
}

function isLinearizable(member: Member): Promise<boolean> {
  return new Promise((resolve) => {
    const call = { timeoutMs: healthTimeoutMs, fail: () => resolve(false) };
    queryAfterRestore(member, () => resolve(true), call);
  });
}
