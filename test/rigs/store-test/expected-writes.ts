/**
 * Records writes that are never overwritten or deleted, and the cluster ID, and verifies both at the end. This detects
 * members that lost data or replicated from a foreign cluster.
 */

import { clusterIdOf, isNoSpace, keysAt, putOnce } from './gateway.ts';
import { prefix as loadPrefix } from './load.ts';
import type { TimeLimit } from './time-limit.ts';

/** The interval between writes, and between cluster ID requests, across all members, in milliseconds. */
const pauseMs = 250;

/** The key prefixes for the cluster under test and for the foreign cluster. */
const keyPrefixes = { own: 'kept/', stranger: 'stranger/' } as const;

export interface Cluster {
  readonly names: readonly string[];
  /** The members' client endpoints, in the same order as `names`. */
  readonly endpoints: readonly string[];
}

export class ExpectedWrites {
  readonly #cluster: Cluster;
  readonly #owner: keyof typeof keyPrefixes;
  /** For each key whose write was acknowledged, the revision that the response reported. */
  readonly #acknowledged = new Map<string, number>();
  /** The keys that were refused with NOSPACE. */
  readonly #refused = new Set<string>();
  /** Maps each cluster_id to the first member that reported it. */
  readonly clusterIds: Map<string, string> = new Map();
  #count = 0;

  constructor(cluster: Cluster, owner: keyof typeof keyPrefixes) {
    this.#cluster = cluster;
    this.#owner = owner;
  }

  /** Repeatedly sends a write to each member, and records the cluster ID that the member reports. */
  async run(limit: Pick<TimeLimit, 'leftMs' | 'sleep'>): Promise<void> {
    const { names, endpoints } = this.#cluster;
    const writeThrough = async (endpoint: string, at: number): Promise<void> => {
      while (limit.leftMs > 0) {
        await this.#pollClusterId(names[at] as string, endpoint);
        await this.write(names[at] as string, endpoint);
        await limit.sleep(pauseMs * names.length);
      }
    };
    await Promise.all(endpoints.map(writeThrough));
  }

  /** Writes a new key through a member. Resolves to whether the write was acknowledged. */
  async write(name: string, endpoint: string = this.#endpointOf(name)): Promise<boolean> {
    const key = `${keyPrefixes[this.#owner]}${this.#count++}`;
    const response = await putOnce(endpoint, key).catch((error: unknown) => {
      if (isNoSpace(error)) this.#refused.add(key);
      return null;
    });
    if (response === null) return false;
    this.#acknowledged.set(key, response.revision);
    this.#recordClusterId(name, response.clusterId);
    return true;
  }

  #endpointOf(name: string): string {
    return this.#cluster.endpoints[this.#cluster.names.indexOf(name)] as string;
  }

  async #pollClusterId(name: string, endpoint: string): Promise<void> {
    this.#recordClusterId(name, await clusterIdOf(endpoint).catch(() => null));
  }

  #recordClusterId(name: string, id: string | null): void {
    if (id !== null && !this.clusterIds.has(id)) this.clusterIds.set(id, name);
  }

  /** Verifies the keys of each reachable member. */
  async check(): Promise<string[]> {
    const violations = this.#cluster.names.map(async (name): Promise<string[]> => {
      const endpoint = this.#endpointOf(name);
      // An aborted run may still have writes in flight. The read need not see those that are acknowledged later.
      const acknowledged = new Map(this.#acknowledged);
      const keys = await keysAt(endpoint).catch(() => null);
      if (keys === null) return [];
      await this.#pollClusterId(name, endpoint);
      const foreign = this.#owner === 'own' ? [keyPrefixes.stranger] : ownPrefixes;
      return checkKeys(name, keys, acknowledged, foreign, this.#refused);
    });
    return [...(await Promise.all(violations)).flat(), ...checkClusterIds(this.clusterIds)];
  }
}

const ownPrefixes: readonly string[] = [keyPrefixes.own, loadPrefix];

/**
 * Checks that a member has every acknowledged write, no rejected write, and no key from another cluster.
 *
 * @param keys all of the member's keys, with their mod revisions
 * @param foreign the key prefixes that were written only to the other cluster
 */
export function checkKeys(
  name: string,
  keys: ReadonlyMap<string, number>,
  acknowledged: ReadonlyMap<string, number>,
  foreign: readonly string[],
  refused: ReadonlySet<string> = new Set(),
): string[] {
  const lost = [...acknowledged]
    .filter(([key, revision]) => keys.get(key) !== revision)
    .map(([key, revision]) => `${key} of revision ${revision}`);
  const mixed = [...keys.keys()].filter((key) => foreign.some((start) => key.startsWith(start)));
  const appliedDespiteRejection = [...refused].filter((key) => keys.has(key));
  const describe = (what: string, [first, ...more]: readonly string[]): string[] =>
    first === undefined
      ? []
      : [`${name} ${what}: ${first}${more.length > 0 ? `, and ${more.length} more` : ''}`];
  return [
    ...describe('has lost an acknowledged write', lost),
    ...describe('has applied a write that was refused with NOSPACE', appliedDespiteRejection),
    ...describe('has a key of the other cluster', mixed),
  ];
}

/** Checks that only one cluster ID was ever reported. `ids` maps each ID to the first member that reported it. */
export function checkClusterIds(ids: ReadonlyMap<string, string>): string[] {
  const reported = [...ids].map(([id, name]) => `${name} reported ${id}`);
  return reported.length > 1 ? [`cluster_id has changed: ${reported.join(', then ')}`] : [];
}
