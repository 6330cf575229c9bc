import type { Encoding } from './family.ts';
import type { Registry } from './registry.ts';

/**
 * How many `/metrics` responses may be rendered back to back before cached ones are served. Normal scrapers stay below
 * this limit.
 */
const burst = 5;

/** Under sustained load, `/metrics` is rendered at most once in this interval, so it uses very little CPU. */
const refillIntervalMs = 200;

/** The maximum age of a cached response. */
const maxAgeMs = 1_000;

/**
 * Renders and caches the responses of `/metrics`. Normally they show the current values. Under a flood of requests, a
 * response may be up to a second old. Rendering is the most expensive part of a request: it blocks the node for a few
 * milliseconds.
 */
export class ScrapeCache {
  readonly #registry: Registry;
  readonly #latest = new Map<Encoding, { readonly body: string; readonly atMs: number }>();
  /** The token bucket's level: how many renderings are allowed now. May be fractional. */
  #tokens = burst;
  #refilledAtMs = performance.now();

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Returns the `/metrics` body in the given format. Errors from collecting or encoding the metrics propagate. */
  body(encoding: Encoding): string {
    const nowMs = performance.now();
    this.#tokens = Math.min(burst, this.#tokens + (nowMs - this.#refilledAtMs) / refillIntervalMs);
    this.#refilledAtMs = nowMs;
    const latest = this.#latest.get(encoding);
    if (latest !== undefined && this.#tokens < 1 && nowMs - latest.atMs < maxAgeMs)
      return latest.body;
    this.#tokens = Math.max(0, this.#tokens - 1);
    const body = encoding.encode(this.#registry.collect());
    this.#latest.set(encoding, { body, atMs: nowMs });
    return body;
  }
}
