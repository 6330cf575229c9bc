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
export function drawCommand(random: Random, machine: StoreMachine): Uint8Array {
  const length = nextInteger(random, 0, 5) === 0 ? nextInteger(random, 2, 6) : 1;
  return batchOf(Array.from({ length }, () => drawWrite(random, machine)));
}

/** @param machine supplies existing keys and leases for the write to refer to */
export function drawWrite(random: Random, machine: StoreMachine): Uint8Array {
  const draw = (below: number): number => nextInteger(random, 0, below);
  const key = `k${draw(200)}`;
  const ids = [...machine.keyspace.leases.all()].map(({ id }) => id);
  const lease = draw(3) === 0 ? (ids[draw(ids.length + 1)] ?? 0n) : 0n;
  const value = draw(4) === 0 ? `${draw(3)}v`.repeat(500 + 20 * draw(3)) : 'v'.repeat(draw(100));
  const ignoreValue = draw(20) === 0;
  const put = putOf(key, ignoreValue ? '' : value, { prevKv: draw(2) === 0, ignoreValue, lease });
  const kind = draw(20);
  if (kind < 12) return commandOf(commandKinds.put, putRequest.encode(put));
  if (kind < 14) {
    const rangeEnd = draw(2) === 0 ? '' : `${key}\xff`;
    const request = deleteRangeRequest.encode({ key, rangeEnd, prevKv: draw(2) === 0 });
    return commandOf(commandKinds.delete, request);
  }
  if (kind < 17) {
    const revision = draw(2) * Math.max(1, machine.keyspace.revision - draw(20));
    const sorting = draw(4) === 0 ? { sortTarget: 4, sortOrder: 2 } : {};
    const options = { revision, limit: draw(5), keysOnly: draw(4) === 0, ...sorting };
    const compared = draw(2) === 0 ? { target: 0, version: draw(3) } : { target: 3, value };
    // As in etcd, a transaction can delete a key that it has put, if the range has no end.
    const last = { key: draw(8) === 0 ? 'k97' : 'l', rangeEnd: '\0', prevKv: draw(2) === 0 };
    const request = txnOf({
      compare: [
        compareOf(key, { ...compared, result: 1, rangeEnd: draw(4) === 0 ? `${key}2` : '' }),
      ],
      success: [
        operationOf({ requestRange: rangeOf('k1', draw(2) === 0 ? 'k2' : 'k101', options) }),
        operationOf({ requestPut: put }),
        operationOf({ requestPut: putOf('l', value) }),
        operationOf({ requestRange: rangeOf(`k${draw(200)}`, '', { countOnly: draw(2) === 0 }) }),
        ...(draw(2) === 0 ? [operationOf({ requestDeleteRange: last })] : []),
      ],
      failure: [operationOf({ requestDeleteRange: { key: 'k5', rangeEnd: 'k51', prevKv: true } })],
    });
    return commandOf(commandKinds.txn, txnRequest.encode(request as never));
  }
  if (kind === 17) {
    const revision = machine.keyspace.revision - draw(50);
    return commandOf(commandKinds.compact, compactionRequest.encode({ revision }));
  }
  if (kind === 18) {
    // Use odd lease IDs, to avoid 0, which means no lease.
    const request = { ID: 2n * BigInt(draw(1000)) - 999n, TTL: 60 };
    return commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode(request));
  }
  return commandOf(commandKinds.leaseRevoke, leaseRequest.encode({ ID: ids[draw(9)] ?? 7n }));
}

/** Everything that clients can see. */
export async function visible(machine: StoreMachine): Promise<unknown> {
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
