/**
 * Ensures that each scheduled run (tick) of a job is claimed at most once. One key per job stores the latest claimed
 * tick, and only a later tick can replace it. The key never expires, so neither a process pause nor clock skew can make
 * a tick run twice.
 */

import { randomUUID } from 'node:crypto';
import { isDate } from 'node:util/types';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import {
  compare,
  type KeyValue,
  putRequest,
  requestOp,
  txnRequest,
  txnResponse,
} from '../api/kv.ts';
import { codes } from '../rpc/grpc/status.ts';
import { keyOf, usageError, wrongTypeError } from './arguments.ts';
import { fromByteString } from './byte-strings.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { compareTargets, getOperation } from './commit.ts';
import { StoreError } from './errors.ts';
import { signatures } from './signatures.ts';

/**
 * How far in the future the timestamp of a job's last claimed run may be. A later timestamp can only come from a wrong
 * clock. It is reported as an error, because it would otherwise silently block the job until that time.
 */
const maxAheadMs = 3_600_000;

/**
 * Parses the arguments of `shouldRun` into the job name (a byte string) and the scheduled time. Also accepts
 * node-cron's arguments, which are `NAME:TIME` and a duration.
 */
export function tickOf(name: unknown, tick: unknown): readonly [name: string, tick: Date] {
  const signature = signatures.shouldRun;
  const key = keyOf(signature, name, 'the name');
  const [, job, time] = /^(.+):(\d{4}-\d\d-\d\dT[\d:.]+Z)$/s.exec(key) ?? [];
  const isFromCron = job !== undefined && time !== undefined && typeof tick === 'number';
  const date = isFromCron ? new Date(time) : tick;
  if (!isDate(date))
    throw wrongTypeError(signature, 'the tick', 'the Date for which the job is scheduled', tick);
  if (date.getTime() % 1000 === 0) return [isFromCron ? job : key, date];
  throw usageError(
    signature,
    'the tick must be a whole second: pass the scheduled time, not the current time',
  );
}

/** Tries to claim the run of job `name` that is scheduled at `tick`. Returns whether the claim succeeded. */
export async function claimTick(channel: Channel, name: string, tick: Date): Promise<boolean> {
  const key = `${name}:last-tick`;
  // The UUID identifies this call's write, so that it can be retried safely after a lost response.
  const value = `${tick.toISOString()} ${randomUUID()}`;
  for (let modRevision = 0; ;) {
    const request = txnRequest.encode({
      compare: [compare.create({ key, target: compareTargets.modRevision, modRevision })],
      success: [requestOp.create({ requestPut: putRequest.create({ key, value }) })],
      failure: [getOperation(key)],
    });
    const options: CallOptions = { isRepeatable: true, isChange: true };
    const answer = await channel.call('/etcdserverpb.KV/Txn', request, options);
    const { succeeded, responses } = txnResponse.decode(answer);
    const last = responses[0]?.responseRange?.kvs[0];
    if (succeeded || last?.value === value) return true;
    if (last !== undefined && isAtLeast(last, tick)) return false;
    modRevision = last?.modRevision ?? 0;
  }
}

function isAtLeast({ key, value }: KeyValue, tick: Date): boolean {
  const [time = ''] = value.split(' ');
  const lastMs = Date.parse(time);
  if (!(lastMs > Math.max(tick.getTime(), timeOfDayMs()) + maxAheadMs))
    return lastMs >= tick.getTime();
  const advice = `correct the clocks of the replicas. If that time is wrong, delete the key ${fromByteString(key)}`;
  throw new StoreError(
    codes.failedPrecondition,
    `the job's last run is dated in the future, at ${time}: ${advice}`,
    false,
  );
}
