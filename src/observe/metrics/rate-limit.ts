import { type Route, text } from './routes.ts';

/** The refill rate of a route's token bucket, per second. Each character of a response costs one token. */
const tokensPerSecond = 2 * 1024 * 1024;
const maxTokens = 8 * tokensPerSecond;

/** The tokens charged for each request in addition to its response size. This caps a route at 20 requests a second. */
const requestCost = tokensPerSecond / 20;

const openRequestsMax = 8;

/** Limits a route whose replies are large or slow. Requests beyond the limits get status 429. */
export function rateLimited(route: Route, nowMs: () => number = () => performance.now()): Route {
  let tokens = maxTokens;
  let refilledAtMs = nowMs();
  let openRequests = 0;
  return async (request) => {
    const atMs = nowMs();
    tokens = Math.min(maxTokens, tokens + (tokensPerSecond * (atMs - refilledAtMs)) / 1000);
    refilledAtMs = atMs;
    if (tokens <= 0 || openRequests >= openRequestsMax) return text(429, 'too many requests\n');
    openRequests++;
    try {
      const reply = await route(request);
      tokens -= requestCost + reply.body.length;
      return reply;
    } finally {
      openRequests--;
    }
  };
}
