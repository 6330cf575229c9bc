/** A worker thread that runs one member. ../embedded/member-thread.ts starts it. */

import { type MessagePort, parentPort, threadId, workerData } from 'node:worker_threads';
import { backgroundIo } from '../../common/background-io.ts';
import { Phrase, type Text } from '../../common/phrase.ts';
import { textOf } from '../../common/phrased-error.ts';
import { after } from '../../common/timers.ts';
import type {
  MemberAccess,
  ThreadData,
  ThreadMessage,
  ThreadRequest,
} from '../embedded/messages.ts';
import { type MemberFlags, parseMemberFlags } from '../server/config/flags.ts';
import { isSecure } from '../server/config/urls.ts';
import { type Failure, failureOf } from '../server/log/advice.ts';
import { surviveSystemErrors } from '../server/log/failed-tasks.ts';
import { createLog, type Log } from '../server/log/logger.ts';
import { type RunningMember, serve } from '../server/serve.ts';
import { embeddedFlags } from './embedded-flags.ts';
import { Partitions } from './partitions.ts';
import { renderForProgrammer } from './wording.ts';

/** How long to wait for a quorum to confirm that this member is the leader. */
const confirmationTimeoutMs = 500;

const data: ThreadData = workerData;
const port = parentPort as MessagePort;
const report = (message: ThreadMessage): void => port.postMessage(message);

/**
 * Sends a last message to the host program, and exits this worker thread only. Pending messages are still delivered.
 */
function end(last: ThreadMessage | null): never {
  if (last !== null) report(last);
  process.exit();
}

/** Renders a message for an operator or an embedding program. `endpoint` is the client URL, or null if not serving. */
const render = (text: Text, endpoint: string | null = null): string =>
  data.embedding === null ? String(text) : renderForProgrammer(text, data.embedding, endpoint);

function fail({ code, text }: Failure): never {
  end({ kind: 'failed', code, message: render(text) });
}

function flagsOf(args: readonly string[]): MemberFlags {
  try {
    const parsed = parseMemberFlags(args, {});
    return data.embedding === null ? parsed : embeddedFlags(parsed, data.embedding);
  } catch (error) {
    return end({ kind: 'wrongFlag', message: render(textOf(error)) });
  }
}

function accessTo(clientUrls: readonly string[], { clientTls }: MemberFlags): MemberAccess {
  const endpoints = clientUrls.map((url) =>
    url.replace(/\/\/(?:0\.0\.0\.0|\[::]):/, '//127.0.0.1:'),
  );
  const hasTls = isSecure(endpoints[0] ?? '');
  return {
    endpoints,
    tls: hasTls && clientTls?.pair ? { ...clientTls.pair, ca: clientTls.ca } : null,
  };
}

const flags = flagsOf(data.flags);
const write = createLog(
  flags.logLevel,
  { write: (line, level) => report({ kind: 'log', line, level }) },
  flags.logFormat,
);
/** The member's client URL. Null until the member is listening. */
let endpoint: string | null = null;
const log: Log = (level, msg, fields = {}) => {
  const entries = Object.entries(fields).map(([name, value]) => [
    name,
    value instanceof Phrase ? render(value, level === 'fatal' ? null : endpoint) : value,
  ]);
  write(level, msg, Object.fromEntries(entries));
};
for (const { level, msg, fields } of flags.notices) log(level, msg, fields);

const partitions = new Partitions(data.cutFrom);
/** The member that this thread runs. Null until it has started. */
let member: RunningMember | null = null;

async function handle(request: ThreadRequest): Promise<boolean> {
  switch (request.kind) {
    case 'leads':
      return member?.leads(confirmationTimeoutMs) ?? false;
    case 'cut':
      partitions.cut(request.from);
      return true;
    case 'stop':
      if (member === null) end(null);
      await member.stop(request.waitMs);
      return true;
  }
}

let responseQueue = Promise.resolve();
port.on('message', (request: ThreadRequest) => {
  const result = handle(request);
  responseQueue = responseQueue.then(async () => report({ kind: 'answer', isTrue: await result }));
});

// Tells the host program that the member is listening. This is also called early if the member is corrupt and requests
// a repair: it needs its peers for that, and the host program may only start them after this notification.
function announce(clientUrls: readonly string[]): void {
  const access = accessTo(clientUrls, flags);
  endpoint = access.endpoints[0] ?? null;
  report({ kind: 'listening', access });
}
const options = { wrapNetwork: partitions.wrap, onRepairRequest: announce, isAwaited: true };
member = await serve(flags, log, options).catch((error: unknown) =>
  fail(failureOf(error, flags.dataDir)),
);
surviveSystemErrors(member, (reason) => {
  log('fatal', 'the member has stopped', { reason });
  fail({ code: 'FAILED', text: reason });
});
announce(member.clientUrls);
void member.ready.then(() => report({ kind: 'ready' }));
const failure = await member.ended;
if (failure !== null) report({ kind: 'failed', code: failure.code, message: render(failure.text) });
report({ kind: 'closed' });
// Wait for background I/O before exiting. If one I/O operation hung, the exit would block, and the concurrency slots
// held by this thread's other operations would never be released.
while (backgroundIo.slotsOf(threadId).length > 0)
  await new Promise<void>((resolve) => after(10, resolve));
end(null);
