import { contentTypeOf, type Encoding } from './family.ts';
import { allOk, describeOutcomes, type Probe, runChecks } from './health.ts';
import { negotiate } from './negotiation.ts';
import type { ScrapeCache } from './scrape-cache.ts';

/** The data sources behind the metrics server's HTTP routes. */
export interface RouteContext {
  readonly scrapeCache: ScrapeCache;
  /** The supported exposition formats for `/metrics`. The first is the default. */
  readonly encodings: readonly [Encoding, ...Encoding[]];
  /** Return the current liveness and readiness checks. Called on each request. */
  readonly livez: () => Probe;
  readonly readyz: () => Probe;
  /** Returns the HTML of the page at `/`. If this callback is omitted, no page is served there. */
  readonly page?: () => string;
  /**
   * Returns the JSON for `/status`, to which health check results are added. If omitted, `/status` returns 404.
   */
  readonly status?: () => object;
  /** Additional routes, keyed by path without the leading slash. Each path must be a single segment. */
  readonly routes: ReadonlyMap<string, Route>;
}

/** Handles a GET request. `origin` is the request's Origin header, or empty. */
export type Route = (request: {
  readonly query: URLSearchParams;
  readonly origin: string;
}) => Reply | Promise<Reply>;

/** The request headers that affect a response. */
interface Headers {
  readonly accept?: string | undefined;
  readonly origin?: string | undefined;
}

/** An HTTP response, as returned by a route. */
export interface Reply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  /** Extra response headers, in addition to those that the server always sends. */
  readonly headers?: { readonly [name: string]: string };
}

interface Target {
  /** Decoded segments of the path: `/readyz/leader` is `['readyz', 'leader']`. */
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
}

/**
 * Routes an HTTP request and returns its response. HEAD is handled like GET, and the server then omits the body.
 *
 * - `/metrics`: all metrics, in the format negotiated from the `Accept` header.
 * - `/livez`, `/readyz` (or `/ready`): 200 or 503; `?verbose` shows each check, `?exclude=<check>`
 *   skips one, `/readyz/<check>` runs only one.
 * - `/health`: liveness and readiness as JSON, with etcd's `health` and `reason` fields; `?exclude=` as above.
 * - `/status`: the node's own state as JSON, with `checks` as in `/health`; always 200.
 * - `/`: the HTML status page.
 *
 * @throws any error from collecting or encoding the metrics
 */
export function handleRequest(
  context: RouteContext,
  method: string,
  target: string,
  headers: Headers,
): Reply | Promise<Reply> {
  const parsed = parseTarget(target);
  if (parsed === undefined) return text(400, 'malformed request target\n');
  const resource = resourceAt(context, parsed, headers);
  if (resource === undefined) return text(404, 'not found\n');
  if (method !== 'GET' && method !== 'HEAD') {
    return { ...text(405, 'method not allowed\n'), headers: { Allow: 'GET, HEAD' } };
  }
  return resource();
}

/** Returns the handler for a request path, or undefined if there is no such resource. */
function resourceAt(
  context: RouteContext,
  { segments, query }: Target,
  { accept, origin = '' }: Headers,
): (() => Reply | Promise<Reply>) | undefined {
  const [name = '', check, ...rest] = segments;
  if (rest.length > 0) return undefined;
  const route = check === undefined ? context.routes.get(name) : undefined;
  if (route !== undefined) return () => route({ query, origin });
  switch (name) {
    case 'livez':
      return probePage(context.livez(), check, query);
    case 'readyz':
    case 'ready':
      return probePage(context.readyz(), check, query);
    default:
      return check === undefined ? simpleResourceAt(context, name, query, accept) : undefined;
  }
}

/** Looks up a resource that has no subpaths. */
function simpleResourceAt(
  context: RouteContext,
  name: string,
  query: URLSearchParams,
  accept: string | undefined,
): (() => Reply) | undefined {
  const { page, status } = context;
  switch (name) {
    case '':
      return page === undefined ? undefined : () => htmlPage(page());
    case 'metrics':
      return () => metrics(context, accept);
    case 'status':
      if (status === undefined) return undefined;
      return () => json(200, { ...status(), checks: checksOf(context, []) });
    case 'health':
      return () => health(context, query);
    default:
      return undefined;
  }
}

/**
 * Builds an HTML response. The page's HTML contains its Content Security Policy, except for the `frame-ancestors`
 * directive, which works only in an HTTP header.
 */
export function htmlPage(body: string): Reply {
  const headers = {
    'Content-Security-Policy': "frame-ancestors 'none'",
    'Referrer-Policy': 'no-referrer',
  };
  return { status: 200, contentType: 'text/html; charset=utf-8', body, headers };
}

function metrics({ scrapeCache, encodings }: RouteContext, accept: string | undefined): Reply {
  const encoding = negotiate(accept, encodings);
  return { status: 200, contentType: contentTypeOf(encoding), body: scrapeCache.body(encoding) };
}

/** Returns a handler that runs all of a probe's health checks, or just the check named `only`, if it exists. */
function probePage(
  { name, checks }: Probe,
  only: string | undefined,
  query: URLSearchParams,
): (() => Reply) | undefined {
  const selected = only === undefined ? checks : checks.filter((check) => check.name === only);
  if (only !== undefined && selected.length === 0) return undefined;
  return () => {
    const excluded = query.getAll('exclude');
    const outcomes = runChecks(selected, excluded);
    const body = describeOutcomes(name, outcomes, { verbose: query.has('verbose'), excluded });
    return text(allOk(outcomes) ? 200 : 503, body);
  };
}

/** Serves `/health`: the liveness and readiness results as JSON. The `health` and `reason` fields match etcd's. */
function health(context: RouteContext, query: URLSearchParams): Reply {
  const checks = checksOf(context, query.getAll('exclude'));
  const failed = checks.filter(({ ok }) => !ok);
  const reason = failed.map(({ probe, name, reason }) => `${probe}/${name}: ${reason}`).join('; ');
  const isHealthy = failed.length === 0;
  return json(isHealthy ? 200 : 503, { health: String(isHealthy), reason, checks });
}

function checksOf({ livez, readyz }: RouteContext, excluded: readonly string[]) {
  return [livez(), readyz()].flatMap(({ name: probe, checks }) =>
    runChecks(checks, excluded).map((outcome) => ({ probe, ...outcome })),
  );
}

function json(status: number, value: object): Reply {
  const body = `${JSON.stringify(value)}\n`;
  return { status, contentType: 'application/json; charset=utf-8', body };
}

/** Parses an HTTP request target, which is either a path or, from a proxy, an absolute URL. */
function parseTarget(target: string): Target | undefined {
  try {
    const url = new URL(target.startsWith('/') ? `http://localhost${target}` : target);
    if (url.protocol !== 'http:') return undefined;
    const segments = url.pathname.slice(1).split('/').map(decodeURIComponent);
    return { segments, query: url.searchParams };
  } catch {
    return undefined; // not a URL, or invalid percent-encoding
  }
}

/** A reply in plain text. */
export function text(status: number, body: string): Reply {
  return { status, contentType: 'text/plain; charset=utf-8', body };
}
