/** Backups over the API. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterReplica } from '../../../../src/cluster/replica/cluster-replica.ts';
import { MemoryStore } from '../../../../src/persistence/index.ts';
import { asNodeId, membershipOf, realClock } from '../../../../src/replica/index.ts';
import {
  compactionRequest,
  putRequest,
  requestOp,
  txnRequest,
} from '../../../../src/store/api/kv.ts';
import { snapshotResponse } from '../../../../src/store/api/maintenance.ts';
import { GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import type { StreamCall } from '../../../../src/store/rpc/grpc/server.ts';
import { availableOnDisk } from '../../../../src/store/server/backup/free-space.ts';
import { snapshotService } from '../../../../src/store/server/backup/snapshot-service.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { withSessions } from '../../../../src/store/server/machine/sessions.ts';
import {
  StoreMachine,
  type StoreQuery,
} from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member/member.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { changesIn, takeBackup } from '../backups.ts';
import { Members } from '../members.ts';

test('a backup is the state at one revision, however much is written meanwhile', async () => {
  const { ports } = await Members.start(1);
  const client = await GrpcClient.connect(ports[0] ?? 0);
  const call = (method: string, request: Uint8Array) =>
    client.unary(`/etcdserverpb.KV/${method}`, request);
  const puts = Array.from({ length: 5000 }, (_, at) =>
    call('Put', putRequest.encode({ key: `${at}`, value: 'x'.repeat(at) })),
  );
  await Promise.all(puts);
  await call('Compact', compactionRequest.encode({ revision: 3000 }));
  let isWriting = true;
  const write = async (): Promise<void> => {
    for (let at = 0; isWriting; at++) {
      const success = ['a', 'b'].map((key) =>
        requestOp.create({ requestPut: putRequest.create({ key, value: `${at}` }) }),
      );
      await call('Txn', txnRequest.encode({ success }));
    }
  };
  const writing = Promise.all([write(), write()]);
  const backups = await Promise.all([takeBackup(client), takeBackup(client)]);
  backups.push(await takeBackup(client));
  isWriting = false;
  await writing;
  client.close();
  for (const backup of backups) {
    const changes = changesIn(backup);
    const keys = new Set(changes.map(({ kv }) => kv.key));
    assert.ok(keys.size >= 5000);
    const later = changes.filter(({ main }) => main > 5001);
    assert.ok(later.every(({ kv }, at) => kv.key === (at % 2 === 0 ? 'a' : 'b')));
    assert.equal(later.length % 2, 0, 'the backup must contain only whole transactions');
    const revisions = new Set(changes.map(({ main }) => main));
    assert.equal(Math.max(...revisions), revisions.size + 1, 'the backup must not skip a revision');
  }
});

test('if the linearizable read for a backup times out, the member sends one backup of its local state instead', async () => {
  let isBusy = false;
  let ready: (() => void) | null = null;
  const wait = (): Promise<void> | null =>
    isBusy
      ? new Promise((resolve) => {
          ready = resolve;
        })
      : null;
  const machine = Object.assign(new StoreMachine(keyspaceInMemory), { prepare: wait });
  const node = asNodeId('a');
  const replica = await ClusterReplica.start<Uint8Array, StoreQuery, Uint8Array>({
    id: node,
    membership: membershipOf([node]),
    seed: 1,
    clock: realClock,
    machine: withSessions(machine),
    sizeOf: ({ length }: Uint8Array) => length,
    store: new MemoryStore<never>(),
    transport: { send: () => {} },
  });
  const put = (): ReturnType<typeof replica.submit> => {
    const request = putRequest.encode({ key: 'a', value: 'x'.repeat(100_000) });
    return replica.submit({ kind: 'command', command: commandOf(commandKinds.put, request) }, 1e9);
  };
  await put();
  isBusy = true;
  void put();
  while (ready === null) await new Promise((resolve) => setImmediate(resolve));
  const blobs: Buffer[] = [];
  await new Promise<void>((resolve, reject) => {
    const call = {
      timeoutMs: 50,
      isOver: false,
      waitingBytes: 2 ** 30,
      end: resolve,
      fail: reject,
      send(part: Buffer): void {
        blobs.push(Buffer.from(snapshotResponse.decode(part).blob, 'latin1'));
        if (blobs.length > 1) return;
        // The client reads slowly until the member has finished all pending work.
        ready?.();
        void replica.submit({ kind: 'query', query: () => {} }, 1e9).then(() => {
          call.waitingBytes = 0;
        });
      },
    };
    const member = new Member({ node, cluster: 'x', replica, machine });
    member.hasCaughtUp = true;
    const [method] = Object.values(
      snapshotService(member, {
        clock: realClock,
        problems: { note() {} },
        availableSpace: availableOnDisk,
        dataDir: '',
        budgetBytes: 2 ** 28,
      }),
    );
    assert.ok(method?.kind === 'stream');
    method.handle(call as unknown as StreamCall).onMessage(Buffer.alloc(0));
  });
  replica.stop();
  assert.deepEqual(
    changesIn(Buffer.concat(blobs)).map(({ main }) => main),
    [2],
  );
});
