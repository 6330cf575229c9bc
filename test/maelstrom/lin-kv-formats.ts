/** The formats in which a lin-kv node sends and stores its commands and results. */

import type { Batch } from '../../src/machine/batches.ts';
import { batchWireFormat } from '../../src/machine/batches.ts';
import type { SnapshotFormat } from '../../src/machine/encoded-snapshots.ts';
import { jsonFormat } from '../../src/machine/json-format.ts';
import type { KeyValueResult } from '../../src/machine/key-value.ts';
import { parseKeyValueResult } from '../../src/machine/key-value-wire.ts';
import type { SessionResult } from '../../src/machine/session-command.ts';
import { sessionWireFormat } from '../../src/machine/session-wire.ts';
import type { LoggedCommand } from '../../src/maelstrom/lin-kv.ts';
import { linKv } from '../../src/maelstrom/workloads/lin-kv.ts';
import { jsonPeerFormat, type PeerFormat } from '../../src/replica/parse-peer-message.ts';

export const linKvWireFormat: PeerFormat<
  LoggedCommand,
  SessionResult<Batch<KeyValueResult>>
> = jsonPeerFormat(sessionWireFormat(batchWireFormat(linKv.machine)));

export const keyValueResultFormat: SnapshotFormat<KeyValueResult> = jsonFormat(parseKeyValueResult);
