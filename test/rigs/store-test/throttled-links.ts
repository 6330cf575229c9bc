/** The `thin` fault: limits the bandwidth of one member's peer links, while a client writes at roughly that rate. */

import { putRequest, type RequestOp, requestOp, txnRequest } from '../../../src/store/api/kv.ts';
import { Channel } from '../../../src/store/client/channel.ts';
import { parseEndpoints } from '../../../src/store/client/endpoints.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import { sleep } from './sleep.ts';
import { sendTxn } from './transactions.ts';

const megabits = [0.5, 1, 2, 4, 8];

/**
 * The possible write rates, as multiples of the link's bandwidth. Above 1, the member falls behind and needs a
 * snapshot.
 */
const loads = [0.5, 1, 2];

/** The largest request, in bytes. */
const maxBytes = 1_000_000;

/**
 * The fraction of a large request's bytes that is actually stored. It is small because the test keeps several copies of
 * every stored value in memory.
 */
const storedShare = 1 / 32;

const keyCount = 8;

export async function throttleLinks(
  context: FaultContext,
  member: string,
  timing: FaultTiming,
): Promise<void> {
  const { links, endpoints } = context.members;
  const rate = context.rng.pick(megabits);
  const bytesPerSecond = rate * 125_000;
  const recordEnd = context.recordFault('thin', `${rate} Mbit/s to and from ${member}`, []);
  const channels = endpoints.map((one) => new Channel(parseEndpoints([one], undefined)));
  const load = context.rng.pick(loads) * bytesPerSecond;
  let isOver = false;
  const end = timing.pause().then(() => {
    isOver = true;
  });
  links.throttle({ member, bytesPerSecond });
  while (!isOver) {
    const bytes = context.rng.integer(1, Math.min(maxBytes, 2 * load));
    void writeLarge(context, context.rng.pick(channels), bytes);
    await Promise.race([end, sleep(context.clock, (1000 * bytes) / load)]);
  }
  links.throttle(null);
  for (const channel of channels) channel.close();
  recordEnd();
}

/** Sends a transaction of about `bytes` bytes. Its `failure` branch never runs, and only pads the Raft log entry. */
function writeLarge({ rng }: FaultContext, channel: Channel, bytes: number): Promise<unknown> {
  const key = `large/${rng.below(keyCount)}`;
  const put = (share: number): RequestOp[] => {
    const value = Buffer.alloc(Math.ceil(share * bytes), `${bytes} `).toString();
    return [requestOp.create({ requestPut: putRequest.create({ key, value }) })];
  };
  const request = txnRequest.create({ success: put(storedShare), failure: put(1 - storedShare) });
  return sendTxn(channel, request);
}
