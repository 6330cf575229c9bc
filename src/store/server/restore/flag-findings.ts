/** Finds flags with which a restored member would not work on this machine. */

import { once } from 'node:events';
import { accessSync, constants, existsSync } from 'node:fs';
import { createServer, isIP } from 'node:net';
import { dirname } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import { systemHost, wildcardHost } from '../../../common/socket-address.ts';
import { SignedTokens } from '../auth/signed-tokens.ts';
import type { MemberFlags } from '../config/flags.ts';
import { bindingsOf, hostOf, isSecure, socketAddressOf } from '../config/urls.ts';
import { type Finding, finding } from './findings.ts';
import { nearestExisting, type Plan } from './plan.ts';

/** Checks that this member's listen and TLS flags match the peer addresses of the restored cluster. */
export function* addressFindings({ initialCluster }: Plan, flags: MemberFlags): Iterable<Finding> {
  const { name, listenPeerUrls, advertisePeerUrls, peerTls } = flags;
  const verdict = initialCluster.size > 1 ? 'failure' : 'warning';
  const secure = [...initialCluster.values()].flat().find(isSecure);
  if (secure !== undefined && peerTls === null) {
    const text = `${secure} needs TLS: pass the same TLS flags as for etcd, such as --peer-cert-file`;
    yield finding('members', verdict, text);
  }
  // Peers dial the first address.
  const [url = ''] = initialCluster.get(name) ?? [];
  const { host, port } = socketAddressOf(url);
  const isAdvertised = advertisePeerUrls.map(hostOf).includes(hostOf(url));
  const isListening = bindingsOf(listenPeerUrls).some(
    ({ address, hasPlain, hasTls }) =>
      address.port === port &&
      (isSecure(url) ? hasTls : hasPlain) &&
      ([host, wildcardHost, '::'].includes(address.host) ||
        isIP(host) === 0 ||
        isIP(address.host) === 0),
  );
  if (isListening) return;
  const text =
    `the address of ${name} is ${url}, but it listens at ${listenPeerUrls.join()}. Unless something ` +
    'forwards the connections, correct --listen-peer-urls, or run etcdctl member update, before or after the migration';
  yield finding('members', isAdvertised ? 'warning' : verdict, text);
}

export async function flagFindings(flags: MemberFlags): Promise<Finding[]> {
  const remarks = flags.notices.map(({ level, msg, fields }) =>
    finding(
      'flags',
      level === 'warn' ? 'warning' : 'ok',
      `${msg}: ${Object.values(fields).join(': ')}`,
    ),
  );
  const errors = [...pathErrors(flags), ...signingErrors(flags), ...(await listenErrors(flags))];
  if (errors.length === 0)
    return [finding('flags', 'ok', 'the store accepts the flags'), ...remarks];
  return [...errors.map((text) => finding('flags', 'failure', text)), ...remarks];
}

function* pathErrors(flags: MemberFlags): Iterable<string> {
  const { dataDir, walDir, backups, auditLog, logOutputs } = flags;
  const logFiles = logOutputs.filter((it) => !['stderr', 'stdout', 'systemd/journal'].includes(it));
  // A member creates the directories that flags name, but not the parent directories of files.
  const directoryToCheck = (path?: string | null) => (path ? `${nearestExisting(path)}/` : null);
  const fileToCheck = (path: string | null) =>
    path && (existsSync(path) ? path : `${dirname(path)}/`);
  const paths = [
    ['data-dir', directoryToCheck(dataDir)],
    ['wal-dir', directoryToCheck(walDir)],
    ['backup-dir', directoryToCheck(backups?.directory)],
    ['audit-log', fileToCheck(auditLog)],
    ...logFiles.map((path) => ['log-outputs', fileToCheck(path)] as const),
  ] as const;
  for (const [flag, path] of paths) {
    try {
      if (path !== null) accessSync(path, constants.W_OK);
    } catch (error) {
      yield `cannot write to --${flag} (${messageOf(error)}): correct the flag, or the permissions`;
    }
  }
}

function* signingErrors({ signing }: MemberFlags): Iterable<string> {
  try {
    if (signing !== null) new SignedTokens(signing);
  } catch (error) {
    yield messageOf(error);
  }
}

/**
 * Checks that this host can bind each listen IP address. Ports are not tested, because etcd may still hold them. Host
 * names are skipped, because a member waits until they resolve.
 */
async function listenErrors(flags: MemberFlags): Promise<string[]> {
  const { listenClientUrls, listenPeerUrls, listenMetricsUrls } = flags;
  const errors: string[] = [];
  for (const { url, address } of bindingsOf([
    ...listenClientUrls,
    ...listenPeerUrls,
    ...listenMetricsUrls,
  ])) {
    const { host } = address;
    if (isIP(host) === 0 || host === '::') continue;
    const server = createServer((socket) => socket.destroy());
    await once(server.listen({ host: systemHost(host), port: 0 }), 'listening').then(
      () => server.close(),
      () => errors.push(`cannot listen at ${url}: specify an address of this machine`),
    );
  }
  return errors;
}
