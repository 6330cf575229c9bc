/**
 * Tests serializable (local) reads with clients that are each pinned to one member. While a member has a leader, its
 * local reads must include the writes that it has acknowledged.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import { rangeRequest } from '../../../src/store/api/kv.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import { readRange } from './checker/ranges.ts';
import { leaderChangesOf } from './gateway.ts';
import type { TimeLimit } from './time-limit.ts';
import { send } from './transactions.ts';

/** The longest time between two writes, in milliseconds. */
const maxPauseMs = 1000;

export class LocalReadTest {
  readonly #endpoints: readonly string[];
  readonly #rng: Rng;
  readonly violations: string[] = [];

  constructor(endpoints: readonly string[], seed: number) {
    this.#endpoints = endpoints;
    this.#rng = new Rng(seed + 6);
  }

  async run(limit: TimeLimit): Promise<void> {
    const runClient = async (endpoint: string): Promise<void> => {
      const channel = new Channel(parseEndpoints([endpoint], undefined));
      while (limit.leftMs > 0) {
        await limit.sleep(this.#rng.below(maxPauseMs));
        await this.#writeAndRead(channel, endpoint);
      }
      channel.close();
    };
    await Promise.all(this.#endpoints.map(runClient));
  }

  async #writeAndRead(channel: Channel, endpoint: string): Promise<void> {
    const leaderChanges = await leaderChangesOf(endpoint).catch(() => null);
    if (leaderChanges === null) return;
    const key = `own/${endpoint}`;
    const write = { condition: null, reads: [], writes: [{ key, value: 'x' }] };
    const written = await send(channel, write);
    if (written.kind !== 'ok') return;
    const found = await readRange(channel, rangeRequest.create({ key, serializable: true }));
    if (found === null || typeof found === 'string') return;
    const revision = found.kvs[0]?.modRevision ?? 0;
    // A stale read is allowed if the member lost or changed its leader between the write and the read.
    if (
      revision >= written.revision ||
      leaderChanges !== (await leaderChangesOf(endpoint).catch(() => null))
    )
      return;
    this.violations.push(
      `the member at ${endpoint} acknowledged revision ${written.revision} of ${key}, but a later serializable read returned revision ${revision}`,
    );
  }
}
