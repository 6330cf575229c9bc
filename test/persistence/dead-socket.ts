import { once } from 'node:events';
import { mkdtempSync, readdirSync, renameSync, rmdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';

/**
 * Replaces every lock socket below a directory by one at which nobody listens. The holders then look dead to other
 * processes, as they do from another host that shares the volume.
 */
export async function hideLockHolders(directory: string): Promise<void> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  // A socket's path must be short.
  const scratch = mkdtempSync('/tmp/raftwright-');
  const link = join(scratch, 'link');
  for (const name of names.filter((it) => /(?:^|\/)lock-\d+$/.test(it))) {
    const path = join(directory, name);
    symlinkSync(dirname(path), link);
    const server = createServer().listen(join(link, 'dead'));
    await once(server, 'listening');
    renameSync(join(link, 'dead'), path);
    await once(server.close(), 'close');
    unlinkSync(link);
  }
  rmdirSync(scratch);
}
