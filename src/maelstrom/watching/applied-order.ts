/**
 * Records the order in which a node applies the operations of a test. With this order, `raftwright test` can check any
 * machine's history in linear time. Each line of the file has a log index, and the `op_id`s of that entry's requests.
 */

import { appendFileSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import type { WorkloadObserver } from '../observer.ts';

export function recordApplied(folder: string, node: string): WorkloadObserver {
  const file = openSync(join(folder, `${fileName(node)}.jsonl`), 'a');
  // The node's previous process may have been killed in the middle of a line.
  appendFileSync(file, '\n');
  return {
    // This write precedes the replies, so the file has each operation that a client knows to have succeeded.
    onOperations: (index, ids) => appendFileSync(file, `${JSON.stringify([index, ids])}\n`),
  };
}
