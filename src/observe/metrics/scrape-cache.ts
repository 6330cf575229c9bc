import type { Encoding } from './family.ts';
import type { Registry } from './registry.ts';

/** The number of renderings that may be made in a burst; more than any normal scrapers need. */
const burst = 5;

/** After a burst, one rendering is allowed per interval, which costs a node almost nothing. */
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

  /** @throws what the registry or the encoding throws */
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
