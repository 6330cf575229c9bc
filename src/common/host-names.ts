/**
 * Resolves host names so that one unanswered lookup does not delay the others.
 *
 * The system resolver is tried first, because it knows all name sources. But it needs a thread, so its lookups queue
 * behind each other. When one is slow, /etc/hosts and DNS are also queried directly, which needs no thread.
 */

import dns, { type LookupAddress } from 'node:dns';
import { readFileSync } from 'node:fs';
import { isIP, type LookupFunction } from 'node:net';
import { promisify } from 'node:util';
import { type BackgroundIo, backgroundIo, dnsLane } from './background-io.ts';
import { systemTimers, type Timers } from './system-timers.ts';

type Resolve = () => Promise<readonly string[]>;

/** How long to wait for the system resolver before also querying directly, in milliseconds. */
const fallbackDelayMs = 100;

export class HostResolver {
  readonly #budget: BackgroundIo;
  readonly #clock: Timers;
  /** The lookups in progress. Concurrent requests for a name share one, so that slow DNS builds up no backlog. */
  readonly #inFlight = new Map<string, ReturnType<Resolve>>();
  /**
   * Recent lookup results. A slow lookup may finish after the connection attempt has timed out, so its result is cached
   * for the next attempt, for as long as the lookup took.
   */
  readonly #cache = new Map<string, { untilMs: number; answer: readonly string[] }>();

  constructor(budget: BackgroundIo, clock: Timers) {
    this.#budget = budget;
    this.#clock = clock;
  }

  /**
   * Looks up a name with the `system` resolver and, if that is slow, also with `direct`. Resolves to whichever result
   * arrives first. Errors from `direct` are ignored.
   */
  async find(key: string, system: Resolve, direct: Resolve): ReturnType<Resolve> {
    const sinceMs = this.#clock.now();
    for (const [it, { untilMs }] of this.#cache) if (untilMs <= sinceMs) this.#cache.delete(it);
    const known = this.#cache.get(key);
    if (known !== undefined) return known.answer;
    const running =
      this.#inFlight.get(key) ??
      this.#budget.run(dnsLane, system).finally(() => this.#inFlight.delete(key));
    this.#inFlight.set(key, running);
    const answer = await new Promise<readonly string[]>((resolve, reject) => {
      const cancel = this.#clock.after(fallbackDelayMs, async () => {
        const found = await direct().catch(() => []);
        if (found.length > 0) resolve(found);
      });
      running.finally(cancel).then(resolve, reject);
    });
    if (!this.#cache.has(key))
      this.#cache.set(key, { untilMs: 2 * this.#clock.now() - sinceMs, answer });
    return answer;
  }
}

const hostResolver = new HostResolver(backgroundIo, systemTimers);

/** Resolves a host name to its IP addresses. The errors and the `hints` parameter are those of `dns.lookup`. */
export function addressesOf(host: string, hints = 0): ReturnType<Resolve> {
  const system: Resolve = async () =>
    (await promisify(dns.lookup)(host, { all: true, hints })).map(({ address }) => address);
  return hostResolver.find(`${host} ${hints}`, system, () => resolveDirectly(host));
}

/** The name of an IP address. Rejects as `dns.lookupService` does. */
export async function nameOf(address: string): Promise<string> {
  const system: Resolve = async () => [(await dns.promises.lookupService(address, 0)).hostname];
  const [name = ''] = await hostResolver.find(address, system, () =>
    newResolver().reverse(address),
  );
  return name;
}

/** The `lookup` option for `net.connect`. */
export const lookup: LookupFunction = (host, { all, hints }, callback) => {
  const withFamily = (address: string): LookupAddress => ({ address, family: isIP(address) });
  addressesOf(host, hints).then(
    ([first = '', ...rest]) =>
      all ? callback(null, [first, ...rest].map(withFamily)) : callback(null, first, isIP(first)),
    (error) => callback(error, ''),
  );
};

/** Each query gets a new resolver, because a resolver reads resolv.conf only once. */
const newResolver = () => new dns.promises.Resolver({ timeout: 5000, tries: 1 });

async function resolveDirectly(host: string): Promise<string[]> {
  const lines = readFileSync('/etc/hosts', 'utf8').replace(/#.*/g, '').split('\n');
  const listed = lines.flatMap((line) => {
    const [address = '', ...names] = line.toLowerCase().trim().split(/\s+/);
    return isIP(address) !== 0 && names.includes(host.toLowerCase()) ? address : [];
  });
  if (listed.length > 0 || host === 'localhost') return listed;
  const resolver = newResolver();
  for (const name of searchCandidates(host, readFileSync('/etc/resolv.conf', 'utf8'))) {
    const answers = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
    const isAbsent = answers.every(
      (it) => it.status === 'rejected' && [dns.NOTFOUND, dns.NODATA].includes(it.reason.code),
    );
    // Try the next search domain only if the name does not exist. After a timeout the name may exist, and the next
    // domain could resolve to a different host.
    if (!isAbsent) return answers.flatMap((it) => (it.status === 'fulfilled' ? it.value : []));
  }
  return [];
}

/**
 * Expands a host name with the search domains in resolv.conf(5), and returns the names to query, in order. Unlike the
 * system resolver, `dns.Resolver` does not apply search domains itself.
 */
export function searchCandidates(name: string, resolvConf: string): string[] {
  if (name.endsWith('.')) return [name];
  const list = [...resolvConf.matchAll(/^(?:search|domain)\s+(.*)/gm)].at(-1)?.[1] ?? '';
  const qualifiedNames = (list.match(/\S*[^\s.]/g) ?? []).map((domain) => `${name}.${domain}`);
  const minDots = Number(/^options.*\bndots:(\d+)/m.exec(resolvConf)?.[1] ?? 1);
  return name.split('.').length > minDots ? [name, ...qualifiedNames] : [...qualifiedNames, name];
}
