/** `raftwright ctl snapshot save`. */

import { createHash } from 'node:crypto';
import { open, rename, unlink } from 'node:fs/promises';
import { sizeText } from '../../common/size-text.ts';
import { snapshotResponse } from '../../store/api/maintenance.ts';
import type { CtlCommand } from './commands.ts';
import { print, printJson } from './output.ts';
import type { Session } from './session.ts';

export const snapshotCommands: readonly CtlCommand[] = [
  {
    name: 'snapshot save',
    usage: 'FILE',
    flags: [],
    about: 'take a backup, for raftwright restore or etcdutl',
    async run(session, [file = ''], { json }) {
      const bytes = await save(session, file);
      if (json) printJson({ file, bytes });
      else print(`Saved ${sizeText(bytes)} to ${file}\n`);
    },
  },
];

/** The file has its name only when it is complete and on disk. Returns its size. */
async function save(session: Session, path: string): Promise<number> {
  const draft = `${path}.part`;
  const file = await open(draft, 'w', 0o600);
  try {
    const hash = createHash('sha256');
    let last: Buffer = Buffer.alloc(0);
    let bytes = 0;
    for await (const blob of blobsOf(session)) {
      hash.update(last);
      last = blob;
      await file.writeFile(blob);
      bytes += blob.length;
    }
    if (!hash.digest().equals(last))
      throw new Error('the backup was damaged on its way: try again');
    await file.sync();
    await file.close();
    await rename(draft, path);
    return bytes;
  } catch (error) {
    await file.close().catch(() => {});
    await unlink(draft).catch(() => {});
    throw error;
  }
}

async function* blobsOf(session: Session): AsyncIterable<Buffer> {
  const channel = session.channel();
  const client = await channel.connected();
  const waiting: Buffer[] = [];
  let end: Error | 'complete' | null = null;
  let wake = (): void => {};
  const receiver = {
    onMessage(bytes: Buffer) {
      waiting.push(Buffer.from(snapshotResponse.decode(bytes).blob, 'latin1'));
      wake();
    },
    onEnd(error: Error | null) {
      end = error ?? 'complete';
      wake();
    },
  };
  const metadata = await channel.metadata();
  const stream = client.stream('/etcdserverpb.Maintenance/Snapshot', { metadata }, receiver);
  stream.send(Buffer.alloc(0));
  stream.end();
  for (;;) {
    const blob = waiting.shift();
    if (blob !== undefined) yield blob;
    else if (end !== null) break;
    else {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  }
  if (end !== 'complete') throw end as Error;
}
