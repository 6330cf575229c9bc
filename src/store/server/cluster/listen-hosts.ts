/**
 * Waits until the host names in the listen URLs resolve. When a Kubernetes pod starts, its name may not resolve yet, or
 * may still resolve to the pod's previous address.
 */

import { createServer, isIP } from 'node:net';
import { messageOf } from '../../../common/message-of.ts';
import type { Clock } from '../../../replica/index.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { MemberFlags } from '../config/flags.ts';
import { socketAddressOf } from '../config/urls.ts';
import type { Log } from '../log/logger.ts';
import { Problems } from '../log/problems.ts';
import { wait } from '../pauses.ts';

/** The delay between attempts to resolve a host name, in milliseconds. */
const retryMs = 1000;

/** The error codes for a name that does not resolve, or resolves to another machine. */
const unresolvedCodes: readonly unknown[] = ['ENOTFOUND', 'EAI_AGAIN', 'EADDRNOTAVAIL'];

/** Whether a URL depends on DNS or /etc/hosts. */
export function hasHostName(url: string): boolean {
  const { host, path } = socketAddressOf(url);
  return path === undefined && host !== 'localhost' && isIP(host) === 0;
}

/** Resolves when each name in the listen addresses resolves to this machine. */
export async function waitForListenHosts(
  flags: MemberFlags,
  clock: Clock,
  log: Log,
  probeHost: (host: string) => Promise<NodeJS.ErrnoException | null> = tryListening,
): Promise<void> {
  const urls = [...flags.listenPeerUrls, ...flags.listenClientUrls, ...flags.listenMetricsUrls];
  const hosts = urls.filter(hasHostName).map((url) => socketAddressOf(url).host);
  const timers = new TimerScope(clock);
  const problems = new Problems(timers, log);
  for (const host of new Set(hosts)) {
    const key = `name:${host}`;
    for (let error = await probeHost(host); unresolvedCodes.includes(error?.code);) {
      problems.set(key, {
        what: 'this member is waiting for its host name to resolve',
        cause: `${host} does not resolve to this machine (${messageOf(error)})`,
        remedy: 'correct the name, or its entry in DNS or /etc/hosts, or listen on 0.0.0.0',
      });
      await wait(clock, retryMs);
      error = await probeHost(host);
    }
    problems.set(key, null);
  }
  timers.end();
}

function tryListening(host: string): Promise<Error | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).on('error', resolve);
    server.listen(0, host, () => server.close(() => resolve(null)));
  });
}
