/**
 * Writes that are never changed or deleted, and the id of the cluster. A member that has forgotten
 * something, or has listened to another cluster, can hardly keep both right.
 */

import { clusterIdOf, isNoSpace, keysAt, putOnce } from './gateway.ts';
import { prefix as loadPrefix } from './load.ts';
import type { TimeLimit } from './time-limit.ts';

/** The time between two writes, and two questions to a member, in milliseconds. */
const pauseMs = 250;

/** The keys of the ledgers of the cluster under test, and of the second cluster, begin with these. */
const ledgerPrefixes = { own: 'kept/', stranger: 'stranger/' } as const;

export interface Cluster {
  readonly names: readonly string[];
  /** In the order of `names`. */
  readonly endpoints: readonly string[];
}

export class Ledger {
  readonly #cluster: Cluster;
  readonly #owner: keyof typeof ledgerPrefixes;
  /** The revision with which each key was acknowledged. */
  readonly #acknowledged = new Map<string, number>();
  /** The keys that were refused with NOSPACE. */
  readonly #refused = new Set<string>();
  /** Each cluster_id, and who has told it first. */
  readonly clusterIds: Map<string, string> = new Map();
  #count = 0;

  constructor(cluster: Cluster, owner: keyof typeof ledgerPrefixes) {
    this.#cluster = cluster;
    this.#owner = owner;
  }

  /** Writes to each member in turn, and asks each for its cluster. */
  async run(limit: Pick<TimeLimit, 'leftMs' | 'sleep'>): Promise<void> {
    const { names, endpoints } = this.#cluster;
    const stayAt = async (endpoint: string, at: number): Promise<void> => {
      while (limit.leftMs > 0) {
        await this.#askForCluster(names[at] as string, endpoint);
        await this.write(names[at] as string, endpoint);
        await limit.sleep(pauseMs * names.length);
      }
    };
    await Promise.all(endpoints.map(stayAt));
  }

  /** Resolves to whether a new key was acknowledged. */
  async write(name: string, endpoint: string = this.#endpointOf(name)): Promise<boolean> {
    const key = `${ledgerPrefixes[this.#owner]}${this.#count++}`;
    const answer = await putOnce(endpoint, key).catch((error: unknown) => {
      if (isNoSpace(error)) this.#refused.add(key);
      return null;
    });
    if (answer === null) return false;
    this.#acknowledged.set(key, answer.revision);
    this.#noteCluster(name, answer.clusterId);
    return true;
  }

  #endpointOf(name: string): string {
    return this.#cluster.endpoints[this.#cluster.names.indexOf(name)] as string;
  }

  async #askForCluster(name: string, endpoint: string): Promise<void> {
    this.#noteCluster(name, await clusterIdOf(endpoint).catch(() => null));
  }

  #noteCluster(name: string, id: string | null): void {
    if (id !== null && !this.clusterIds.has(id)) this.clusterIds.set(id, name);
  }

  /** Reads the keys of each member that answers. Call it when nothing more is written. */
  async judge(): Promise<string[]> {
    const faults = this.#cluster.names.map(async (name): Promise<string[]> => {
      const endpoint = this.#endpointOf(name);
      const keys = await keysAt(endpoint).catch(() => null);
      if (keys === null) return [];
      await this.#askForCluster(name, endpoint);
      const foreign = this.#owner === 'own' ? [ledgerPrefixes.stranger] : ownPrefixes;
      return judgeKeys(name, keys, this.#acknowledged, foreign, this.#refused);
    });
    return [...(await Promise.all(faults)).flat(), ...judgeClusterIds(this.clusterIds)];
  }
}

const ownPrefixes: readonly string[] = [ledgerPrefixes.own, loadPrefix];

/**
 * @param keys all keys of a member, with the revisions that have put them
 * @param foreign the beginnings of keys that only the other cluster was given
 */
export function judgeKeys(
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
  const undead = [...refused].filter((key) => keys.has(key));
  const say = (what: string, [first, ...more]: readonly string[]): string[] =>
    first === undefined
      ? []
      : [`${name} ${what}: ${first}${more.length > 0 ? `, and ${more.length} more` : ''}`];
  return [
    ...say('has lost an acknowledged write', lost),
    ...say('has a write that was refused with NOSPACE', undead),
    ...say('has a key of the other cluster', mixed),
  ];
}

/** @param ids each cluster_id, and who has told it first */
export function judgeClusterIds(ids: ReadonlyMap<string, string>): string[] {
  const told = [...ids].map(([id, name]) => `${name} has told ${id}`);
  return told.length > 1 ? [`cluster_id has changed: ${told.join(', then ')}`] : [];
}
