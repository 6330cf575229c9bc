import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { http } from '../../common/node-http.ts';
import { checkOptionTypes, inferOptionKinds, type OptionKinds } from '../../common/options.ts';
import { isNativePromise } from '../../common/realm.ts';
import { Connections } from './connections.ts';
import { defineProbe, type HealthCheck, type Probe } from './health.ts';
import { openMetricsFormat } from './openmetrics-format.ts';
import { bindWithFallback } from './port.ts';
import type { Registry } from './registry.ts';
import { handleRequest, type Reply, type Route, type RouteContext, text } from './routes.ts';
import { ScrapeCache } from './scrape-cache.ts';
import { textFormat } from './text-format.ts';

/** The limits for clients. A client that exceeds one is disconnected. */
export interface ServerLimits {
  /** The maximum number of open connections. Each connection beyond it evicts another (`connections.ts`). */
  readonly connectionsMax: number;
  /** The maximum number of new connections per second. Further ones are rejected for the rest of that second. */
  readonly connectionsPerSecondMax: number;
  /** The maximum number of requests per second, across all clients. See `connectionsPerSecondMax`. */
  readonly requestsPerSecondMax: number;
  /** After this many requests a connection is closed. The client may open another. */
  readonly requestsPerConnectionMax: number;
  /** The maximum size of a client's unread responses, in bytes. Beyond it, further requests are rejected. */
  readonly heldBytesMax: number;
  /** The maximum size of one request's headers. */
  readonly headerBytesMax: number;
  /**
   * The timeout for receiving a request, from its first byte or from the start of the connection. The server does not
   * wait for request bodies.
   */
  readonly requestTimeoutMs: number;
  /** How long a connection may be idle between a response and the next request. */
  readonly keepAliveTimeoutMs: number;
  /** How long a connection may transfer nothing in either direction, as when a client does not read its response. */
  readonly idleTimeoutMs: number;
}

const defaultLimits: ServerLimits = {
  connectionsMax: 64,
  connectionsPerSecondMax: 100,
  requestsPerSecondMax: 100,
  requestsPerConnectionMax: 1_000,
  heldBytesMax: 256 * 1024,
  headerBytesMax: 8_192,
  requestTimeoutMs: 5_000,
  keepAliveTimeoutMs: 70_000, // longer than common scrape intervals
  idleTimeoutMs: 10_000,
};

/** The options of `serveMetrics`: what to serve, and on which address. */
export interface ServeOptions {
  /** The registry that `/metrics` shows. */
  readonly registry: Registry;
  /**
   * Liveness checks for `/livez`. They run in addition to the registry's checks, and override any with the same name.
   */
  readonly livez?: readonly HealthCheck[];
  /**
   * Readiness checks for `/readyz`. They run in addition to the registry's checks, and override any with the same name.
   */
  readonly readyz?: readonly HealthCheck[];
  /** Returns the HTML for `/`. Called at each request. */
  readonly page?: () => string;
  /** Returns the JSON object for each `/status` request. The server adds the health check results as `checks`. */
  readonly status?: () => object;
  /** The first node's port. Each node listens on `basePort + position`. If 0, any free port is used. */
  readonly basePort: number;
  /** This node's zero-based index among the nodes that share `basePort`. */
  readonly position: number;
  /** The address to bind. Default: 127.0.0.1. */
  readonly host?: string;
  /** Logs errors, one line at a time. */
  readonly log: (line: string) => void;
  /** Overrides some or all of the default limits. */
  readonly limits?: Partial<ServerLimits>;
}

/** A handle to a running metrics server. `await using` closes it. */
export interface RunningServer extends AsyncDisposable {
  /** The port that the server is listening on. */
  readonly port: number;
  /** Closes all connections and frees the port. */
  readonly close: () => Promise<void>;
}

/**
 * Serves metrics and health checks over HTTP (see `routes.ts` for the paths). The server does not keep the process
 * alive, and no client request can cause an uncaught exception.
 *
 * @returns the running server, on `basePort + position` if possible (`port.ts`), or null when it
 *   found no port.
 * @throws Error when a health check has an invalid name, and TypeError when an option is misspelt or missing.
 */
export async function serveMetrics(options: ServeOptions): Promise<RunningServer | null> {
  return await serveWithRoutes(new Map(), options);
}

/** Like `serveMetrics`, with additional routes. */
export async function serveWithRoutes(
  routes: ReadonlyMap<string, Route>,
  options: ServeOptions,
): Promise<RunningServer | null> {
  checkServeOptions(options);
  const { registry, page, status, log, host = '127.0.0.1' } = options;
  const [livez, readyz] = [
    defineProbe('livez', options.livez ?? []),
    defineProbe('readyz', options.readyz ?? []),
  ];
  const context: RouteContext = {
    routes,
    scrapeCache: new ScrapeCache(registry),
    encodings: [textFormat, openMetricsFormat],
    // Look up the health checks on each request, because more may be registered after the server starts.
    livez: () => withChecksOf(registry, livez),
    readyz: () => withChecksOf(registry, readyz),
    ...(page === undefined ? {} : { page }),
    ...(status === undefined ? {} : { status }),
  };
  const limits = { ...defaultLimits, ...options.limits };
  const server = createLimitedServer(limits);
  const connections = new Connections(server, limits);
  const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    if (!connections.admitRequest(request.socket)) return void request.socket.destroy();
    const { socket } = request;
    const send = (reply: Reply): void =>
      connections.trackResponse(socket, response, respond(reply, request, response));
    const reply = handleOr500(context, log, request);
    // Send synchronously if possible, so that the reply already counts against the client's buffer limit when the next
    // pipelined request is handled.
    if (isNativePromise(reply)) void reply.then(send);
    else send(reply);
  };
  server.on('request', onRequest);
  server.on('checkContinue', onRequest); // answered like any other, without sending 100 Continue
  const port = await bindWithFallback(server, { ...options, host }, log);
  const stop = (): Promise<void> => close(server);
  return port === null ? null : { port, close: stop, [Symbol.asyncDispose]: stop };
}

const optionKinds: OptionKinds<ServeOptions> = {
  registry: 'object',
  livez: 'list',
  readyz: 'list',
  page: 'function',
  status: 'function',
  basePort: 'number',
  position: 'number',
  host: 'text',
  log: 'function',
  limits: 'object',
};

function checkServeOptions(options: ServeOptions): void {
  checkOptionTypes('serveMetrics', options, optionKinds);
  if (options.limits)
    checkOptionTypes('limits of serveMetrics', options.limits, inferOptionKinds(defaultLimits));
  for (const name of ['registry', 'basePort'] as const) {
    if (options[name] === undefined)
      throw new TypeError(`serveMetrics: the option ${name} is required`);
  }
}

function withChecksOf(registry: Registry, { name, checks }: Probe): Probe {
  const registered = registry
    .healthChecks(name)
    .filter((one) => !checks.some((override) => override.name === one.name));
  return { name, checks: [...registered, ...checks] };
}

/**
 * Creates an HTTP server with the given size limits and timeouts. Malformed and slow requests get Node.js's default
 * handling: it replies with 400, 408 or 431 if it can, and closes the connection.
 */
function createLimitedServer(limits: ServerLimits): Server {
  const server = http.createServer({
    maxHeaderSize: limits.headerBytesMax,
    headersTimeout: limits.requestTimeoutMs,
    requestTimeout: limits.requestTimeoutMs,
    connectionsCheckingInterval: Math.ceil(limits.requestTimeoutMs / 5), // precision of both timeouts
    keepAliveTimeout: limits.keepAliveTimeoutMs,
  });
  server.maxRequestsPerSocket = limits.requestsPerConnectionMax;
  server.timeout = limits.idleTimeoutMs;
  server.on('dropRequest', (_request, socket) => socket.destroy()); // maxRequestsPerSocket was exceeded
  return server.unref();
}

/** Writes the HTTP response, and returns the size of its body in bytes. */
function respond(reply: Reply, { headers }: IncomingMessage, response: ServerResponse): number {
  const hasBody = 'transfer-encoding' in headers || (headers['content-length'] ?? '0') !== '0';
  const bytes = Buffer.byteLength(reply.body);
  response.writeHead(reply.status, {
    'Content-Type': reply.contentType,
    'Content-Length': bytes,
    'X-Content-Type-Options': 'nosniff',
    'Cross-Origin-Resource-Policy': 'same-origin', // other origins must not embed the response
    'Cache-Control': 'no-store',
    ...reply.headers,
    ...(hasBody ? { Connection: 'close' } : {}), // avoids reading the request body
  });
  response.end(reply.body); // Node.js omits the body for a HEAD request
  return bytes;
}

function handleOr500(
  context: RouteContext,
  log: (line: string) => void,
  { method = '', url = '', headers }: IncomingMessage,
): Reply | Promise<Reply> {
  const fail = (error: unknown): Reply => {
    log(`metrics: cannot handle request: ${String(error)}`);
    return text(500, 'internal error\n');
  };
  try {
    const reply = handleRequest(context, method, url, headers);
    return isNativePromise(reply) ? reply.catch(fail) : reply;
  } catch (error) {
    return fail(error);
  }
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
