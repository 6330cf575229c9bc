/** The commands that have made the snapshot in `level-5/`. They must not change. */

import { createHash } from 'node:crypto';
import { deleteRangeRequest, putRequest } from '../../../../src/store/api/kv.ts';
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
  // The snapshot has it as deferred, with the first key carried out, and the last one rewritten.
  commandOf(commandKinds.delete, deleteRangeRequest.encode({ key: 'gone', rangeEnd: 'h' })),
  put('gone 3', 'again'),
];
