import { type Route, text } from './routes.ts';

/** The refill rate of a route's token bucket, in response characters. */
const perSecond = 2 * 1024 * 1024;
const savedMax = 8 * perSecond;

/** The fixed cost of a request, which limits a route to 20 requests a second. */
const requestCost = perSecond / 20;

const openRequestsMax = 8;

/** Limits a route whose replies are large or slow. Requests beyond the limits get status 429. */
export function rationed(route: Route, nowMs: () => number = () => performance.now()): Route {
  let saved = savedMax;
  let countedMs = nowMs();
  let openRequests = 0;
  return async (request) => {
    const atMs = nowMs();
    saved = Math.min(savedMax, saved + (perSecond * (atMs - countedMs)) / 1000);
    countedMs = atMs;
    if (saved <= 0 || openRequests >= openRequestsMax) return text(429, 'too many requests\n');
    openRequests++;
    try {
      const reply = await route(request);
      saved -= requestCost + reply.body.length;
      return reply;
    } finally {
      openRequests--;
    }
  };
}
