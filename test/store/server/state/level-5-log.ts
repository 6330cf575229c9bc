/** The commands that produced the snapshots in `level-5/` and `level-0-snapshot`. They must not change. */

import { createHash } from 'node:crypto';
import { deleteRangeRequest, putRequest } from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest } from '../../../../src/store/api/lease.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';

const put = (key: string, value: string): Uint8Array =>
  commandOf(commandKinds.put, putRequest.encode({ key, value }));

const noise = createHash('shake256', { outputLength: 1024 }).digest().toString('latin1');

export const levelFiveLog: readonly Uint8Array[] = [
  commandOf(commandKinds.level, Buffer.from('{"level":5,"members":[]}')),
  put('compressed', 'earlier '.repeat(200)),
  put('compressed', 'words '.repeat(200)),
  put('noise', noise),
  put('small', 'value'),
  ...['gone 1', 'gone 2', 'gone 3'].map((key) => put(key, key.repeat(200))),
  // In the snapshot, this deletion is deferred: its first key is already removed, and its last key was written again.
  commandOf(commandKinds.delete, deleteRangeRequest.encode({ key: 'gone', rangeEnd: 'h' })),
  put('gone 3', 'again'),
];

export const levelZeroLog: readonly Uint8Array[] = [
  ...levelFiveLog.slice(1),
  commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 })),
  commandOf(commandKinds.put, putRequest.encode({ key: 'small', lease: 7n })),
];
