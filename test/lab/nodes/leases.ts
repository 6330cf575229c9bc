#!/usr/bin/env node
/**
 * The first node stores all values, and grants read leases to the others. Writes wait until the leases expire. The
 * argument selects how a holder times its lease: "clock" is correct; "ticks" counts timer ticks, which stop while the
 * process is paused.
 */

import type { Json } from '../../../src/machine/json.ts';
import { RpcError } from '../../../src/maelstrom/errors.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';

const leaseMs = 250;
const tickMs = 10;

const [timeSource] = process.argv.slice(2);
const node = new MaelstromNode();
const values = new Map<Json | undefined, Json>();
/** On the first node: when the lease on each key expires. */
const leaseExpiryMs = new Map<Json | undefined, number>();
/** The number of waiting writes for each key. */
const writers = new Map<Json | undefined, number>();
/** The values that this node has leased, with their expiry times. */
const leasedValues = new Map<Json | undefined, { value: Json; until: number }>();

let ticks = 0;
setInterval(() => ticks++, tickMs);
const now = (): number => (timeSource === 'ticks' ? ticks * tickMs : performance.now());

const grantor = (): string => node.nodeIds[0] ?? '';

node.handle('read', async ({ key = null }) => {
  const known = leasedValues.get(key);
  if (known !== undefined && now() < known.until) return { type: 'read_ok', value: known.value };
  const until = now() + leaseMs;
  const { value = null } = await node.rpc(grantor(), { type: 'borrow', key });
  leasedValues.set(key, { value, until });
  return { type: 'read_ok', value };
});
for (const type of ['write', 'cas']) {
  node.handle(type, async ({ type: _type, msg_id: _id, ...body }) => {
    const { in_reply_to: _reply, ...reply } = await node.rpc(grantor(), {
      type: `my_${type}`,
      ...body,
    });
    return reply;
  });
}

function isLeased(key: Json | undefined): boolean {
  return performance.now() < (leaseExpiryMs.get(key) ?? 0);
}

/** Changes a value once its leases have expired. No new lease is granted meanwhile. */
async function afterLeasesExpire<T>(key: Json | undefined, change: () => T): Promise<T> {
  writers.set(key, (writers.get(key) ?? 0) + 1);
  try {
    while (isLeased(key)) await new Promise((resolve) => setTimeout(resolve, tickMs));
    return change();
  } finally {
    writers.set(key, (writers.get(key) ?? 1) - 1);
  }
}

node.handle('borrow', ({ key }) => {
  const value = values.get(key);
  if (value === undefined) throw new RpcError(20, 'absent');
  if ((writers.get(key) ?? 0) > 0) throw new RpcError(11, 'about to change');
  leaseExpiryMs.set(key, performance.now() + leaseMs);
  return { type: 'lent', value };
});
node.handle('my_write', ({ key, value = null }) =>
  afterLeasesExpire(key, () => {
    values.set(key, value);
    return { type: 'write_ok' };
  }),
);
node.handle('my_cas', ({ key, from, to = null }) =>
  afterLeasesExpire(key, () => {
    if (!values.has(key)) throw new RpcError(20, 'absent');
    if (values.get(key) !== from) throw new RpcError(22, 'mismatch');
    values.set(key, to);
    return { type: 'cas_ok' };
  }),
);
await node.run();
