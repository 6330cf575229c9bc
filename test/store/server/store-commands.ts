/** Generates random state machine commands, and reads the client-visible state. */

import { nextInteger, type Random } from '../../../src/raft/index.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  txnRequest,
} from '../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../src/store/api/lease.ts';
import { readHistory } from '../../../src/store/mvcc/history.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { stepByStep } from '../../../src/store/mvcc/steps.ts';
import { batchOf } from '../../../src/store/server/machine/batch.ts';
import { commandKinds, commandOf } from '../../../src/store/server/machine/commands.ts';
import type { StoreMachine } from '../../../src/store/server/machine/store-machine.ts';
import { compareOf, operationOf, putOf, rangeOf, txnOf } from '../mvcc/requests.ts';

/** Generates a random log command: a single write, or a batch. */
export function randomCommand(random: Random, machine: StoreMachine): Uint8Array {
  const length = nextInteger(random, 0, 5) === 0 ? nextInteger(random, 2, 6) : 1;
  return batchOf(Array.from({ length }, () => randomWrite(random, machine)));
}

/** @param machine supplies existing keys and leases for the write to refer to */
export function randomWrite(random: Random, machine: StoreMachine): Uint8Array {
  const randomBelow = (below: number): number => nextInteger(random, 0, below);
  const key = `k${randomBelow(200)}`;
  const ids = [...machine.keyspace.leases.all()].map(({ id }) => id);
  const lease = randomBelow(3) === 0 ? (ids[randomBelow(ids.length + 1)] ?? 0n) : 0n;
  const value =
    randomBelow(4) === 0
      ? `${randomBelow(3)}v`.repeat(500 + 20 * randomBelow(3))
      : 'v'.repeat(randomBelow(100));
  const ignoreValue = randomBelow(20) === 0;
  const put = putOf(key, ignoreValue ? '' : value, {
    prevKv: randomBelow(2) === 0,
    ignoreValue,
    lease,
  });
  const kind = randomBelow(20);
  if (kind < 12) return commandOf(commandKinds.put, putRequest.encode(put));
  if (kind < 14) {
    const rangeEnd = randomBelow(2) === 0 ? '' : `${key}\xff`;
    const request = deleteRangeRequest.encode({ key, rangeEnd, prevKv: randomBelow(2) === 0 });
    return commandOf(commandKinds.delete, request);
  }
  if (kind < 17) {
    const revision = randomBelow(2) * Math.max(1, machine.keyspace.revision - randomBelow(20));
    const sorting = randomBelow(4) === 0 ? { sortTarget: 4, sortOrder: 2 } : {};
    const options = { revision, limit: randomBelow(5), keysOnly: randomBelow(4) === 0, ...sorting };
    const compared =
      randomBelow(2) === 0 ? { target: 0, version: randomBelow(3) } : { target: 3, value };
    // As in etcd, a transaction can delete a key that it has put, if the range has no end.
    const last = {
      key: randomBelow(8) === 0 ? 'k97' : 'l',
      rangeEnd: '\0',
      prevKv: randomBelow(2) === 0,
    };
    const request = txnOf({
      compare: [
        compareOf(key, { ...compared, result: 1, rangeEnd: randomBelow(4) === 0 ? `${key}2` : '' }),
      ],
      success: [
        operationOf({ requestRange: rangeOf('k1', randomBelow(2) === 0 ? 'k2' : 'k101', options) }),
        operationOf({ requestPut: put }),
        operationOf({ requestPut: putOf('l', value) }),
        operationOf({
          requestRange: rangeOf(`k${randomBelow(200)}`, '', { countOnly: randomBelow(2) === 0 }),
        }),
        ...(randomBelow(2) === 0 ? [operationOf({ requestDeleteRange: last })] : []),
      ],
      failure: [operationOf({ requestDeleteRange: { key: 'k5', rangeEnd: 'k51', prevKv: true } })],
    });
    return commandOf(commandKinds.txn, txnRequest.encode(request as never));
  }
  if (kind === 17) {
    const revision = machine.keyspace.revision - randomBelow(50);
    return commandOf(commandKinds.compact, compactionRequest.encode({ revision }));
  }
  if (kind === 18) {
    // Use odd lease IDs, to avoid 0, which means no lease.
    const request = { ID: 2n * BigInt(randomBelow(1000)) - 999n, TTL: 60 };
    return commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode(request));
  }
  return commandOf(
    commandKinds.leaseRevoke,
    leaseRequest.encode({ ID: ids[randomBelow(9)] ?? 7n }),
  );
}

/** Everything that clients can see. */
export async function visibleState(machine: StoreMachine): Promise<unknown> {
  const { keyspace } = machine;
  const { revision, compactRevision, bytes, databaseBytes } = keyspace;
  const from = Math.max(compactRevision, 1);
  const run = <Result>(steps: Parameters<typeof stepByStep<Result>>[0]): Promise<Result> =>
    stepByStep(steps, () => null);
  const states = [];
  for (const at of [from, Math.ceil((from + revision) / 2), revision]) {
    states.push(await run(readRange(keyspace.view(), rangeOf('\0', '\0', { revision: at }))));
  }
  const history = await run(readHistory(keyspace.view(), from));
  const { count } = await run(readRange(keyspace.view(), rangeOf('\0', '\0', { countOnly: true })));
  const leases = [...keyspace.leases.all()].map(({ id, ttl, keys }) => [id, ttl, [...keys].sort()]);
  return {
    revision,
    compactRevision,
    bytes: [bytes, databaseBytes],
    states,
    count,
    history,
    leases,
  };
}
