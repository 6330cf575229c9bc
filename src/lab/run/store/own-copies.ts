/**
 * Clients that stay at one member, whatever happens to it, and use its own copy of the keys. While the
 * member knows a leader, its copy must have what it has acknowledged.
 */

import { createRandom, nextInteger, type Random } from '../../../raft/index.ts';
import { rangeRequest } from '../../../store/api/kv.ts';
import { Channel } from '../../../store/client/channel.ts';
import { parseEndpoints } from '../../../store/client/endpoints.ts';
import { readRange } from '../../check/store/ranges.ts';
import { leadersOf } from './gateway.ts';
import type { TimeLimit } from './time-limit.ts';
import { send } from './transactions.ts';

/** The longest time between two writes, in milliseconds. */
const maxPauseMs = 1000;

export class OwnCopies {
  readonly #endpoints: readonly string[];
  readonly #random: Random;
  readonly faults: string[] = [];

  constructor(endpoints: readonly string[], seed: number) {
    this.#endpoints = endpoints;
    this.#random = createRandom(seed + 6);
  }

  async run(limit: TimeLimit): Promise<void> {
    const stay = async (endpoint: string): Promise<void> => {
      const channel = new Channel(parseEndpoints([endpoint], undefined));
      while (limit.leftMs > 0) {
        await limit.sleep(nextInteger(this.#random, 0, maxPauseMs));
        await this.#writeAndRead(channel, endpoint);
      }
      channel.close();
    };
    await Promise.all(this.#endpoints.map(stay));
  }

  async #writeAndRead(channel: Channel, endpoint: string): Promise<void> {
    const leaders = await leadersOf(endpoint).catch(() => null);
    if (leaders === null) return;
    const key = `own/${endpoint}`;
    const write = { condition: null, reads: [], writes: [{ key, value: 'x' }] };
    const written = await send(channel, write);
    if (written.kind !== 'ok') return;
    const found = await readRange(channel, rangeRequest.create({ key, serializable: true }));
    if (found === null || typeof found === 'string') return;
    const revision = found.kvs[0]?.modRevision ?? 0;
    // If it had no leader for a moment, the copy may be older.
    if (revision >= written.revision || leaders !== (await leadersOf(endpoint).catch(() => null)))
      return;
    this.faults.push(
      `the member at ${endpoint} has acknowledged revision ${written.revision} of ${key}, and then read ${revision} in its own copy`,
    );
  }
}
