/**
 * A member with small files and a quick scrub, so that it makes each kind of system call several times a second.
 * It waits for a line on stdin before it starts, so that strace can attach after Node.js has loaded the program.
 */

import { once } from 'node:events';
import { messageOf } from '../../../../src/common/message-of.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { surviveSystemErrors } from '../../../../src/store/server/log/failed-tasks.ts';
import type { Log } from '../../../../src/store/server/log/logger.ts';
import { serve } from '../../../../src/store/server/serve.ts';

const log: Log = (level, msg, fields) => console.error(JSON.stringify({ level, msg, ...fields }));

function fail(reason: unknown): never {
  log('fatal', 'the member has stopped', { reason: messageOf(reason) });
  process.exit(1);
}

const flags = parseMemberFlags(process.argv.slice(2), {});
const thresholds = {
  ...flags.thresholds,
  segmentBytes: 50_000,
  memtableBytes: 20_000,
  reserveBytes: 1_000_000,
  cacheBytes: 0,
  scrubPauseMs: 200,
};
process.stdin.on('end', () => fail('the test has ended'));
console.log('loaded');
await once(process.stdin, 'data');
const running = await serve({ ...flags, thresholds }, log).catch(fail);
surviveSystemErrors(running, fail);
fail((await running.ended)?.text);
