/** Runs a member of the store in this process. */

import type { Network } from '../../cluster/transport/index.ts';
import { Registry, registerNodejsFamilies } from '../../observe/metrics/index.ts';
import { closeOnFailure } from '../../persistence/disk/close-on-failure.ts';
import { findBootstrap } from './cluster/bootstrap.ts';
import { discardStore } from './cluster/discard.ts';
import { withDiscovered } from './cluster/discovery.ts';
import { waitForListenHosts } from './cluster/listen-hosts.ts';
import type { MemberFlags } from './config/flags.ts';
import { realHost as host } from './host.ts';
import { type Failure, failureOf } from './log/advice.ts';
import type { Log } from './log/logger.ts';
import { maxOpenFiles } from './net/descriptors.ts';
import { openAuditFile } from './request-log/audit-file.ts';
import { ClientPorts } from './start/client-ports.ts';
import { type IncarnationsOptions, startIncarnations } from './start/incarnations.ts';
import { readKeyMaterial } from './start/key-material.ts';
import { Listeners } from './start/listeners.ts';
import { prepareDirectory } from './start/prepare-directory.ts';
import { type Incarnation, startMember } from './start/running.ts';

export interface RunningMember extends Pick<Incarnation, 'problems' | 'leads' | 'stop'> {
  /** Resolves once the member is serving clients and it is safe for a rolling restart to stop the next member. */
  readonly ready: Promise<void>;
  /** Resolves when the member has ended, with the failure if there was one. */
  readonly ended: Promise<Failure | null>;
  /** The member's client listen URLs, with port 0 replaced by the actual port. */
  readonly clientUrls: readonly string[];
}

export interface ServeOptions extends Pick<IncarnationsOptions, 'isAwaited'> {
  /** Wraps the peer network, so that tests can create partitions. */
  readonly wrapNetwork?: (network: Network) => Network;
  /**
   * Called when the member is too corrupt to start and requests a repair from its peers. It will later listen at these
   * URLs.
   */
  readonly onRepairRequest?: (clientUrls: readonly string[]) => void;
}

/** @throws Error when an address or the data cannot be used */
export async function serve(
  flags: MemberFlags,
  log: Log,
  { wrapNetwork = (network) => network, onRepairRequest, isAwaited = false }: ServeOptions = {},
): Promise<RunningMember> {
  const maxFiles = maxOpenFiles();
  const { promise: ready, resolve: onReady } = Promise.withResolvers<void>();
  const ports = new ClientPorts(flags.listenClientUrls);
  let stopMeasuring = (): void => {};
  const start: IncarnationsOptions['start'] = async (callers, log) => {
    // Check the data directory first, so that a rejected start leaves no certificates or log files behind.
    await prepareDirectory(flags, log);
    const keyMaterial = await readKeyMaterial(flags);
    await waitForListenHosts(flags, host.clock, log);
    const auditFile = flags.auditLog === null ? null : await openAuditFile(flags.auditLog);
    const { whole: resolvedFlags, bootstrap } = await closeOnFailure(
      auditFile ? [auditFile.handle] : [],
      async () => {
        const resolvedFlags = await withDiscovered(flags, host.clock, log);
        const bootstrap = await findBootstrap(
          resolvedFlags,
          keyMaterial.peerTls,
          host,
          log,
          callers,
        );
        return { whole: resolvedFlags, bootstrap };
      },
    );
    const registry = new Registry();
    stopMeasuring();
    stopMeasuring = registerNodejsFamilies(registry);
    const shared = { flags: resolvedFlags, log, registry, ...keyMaterial };
    const frontend = new Listeners({ ...shared, ports });
    return await startMember({
      ...shared,
      host,
      frontend,
      bootstrap,
      wrapNetwork,
      maxFiles,
      auditFile,
      onReady,
    });
  };
  const member = await startIncarnations({
    flags,
    host,
    log,
    wrapNetwork,
    start,
    isAwaited,
    readPeerTls: async () => (await readKeyMaterial(flags)).peerTls,
    onRepairRequest: () => ports.choose().then(() => onRepairRequest?.(ports.urls)),
    discard: (next) => discardStore(flags.dataDir, next),
  });
  const ended = member.ended.then(
    (reason) =>
      reason === null ? null : (member.running.failure ?? failureOf(reason, flags.dataDir)),
    (error: unknown) => {
      const failure = failureOf(error, flags.dataDir);
      log('fatal', 'the member has stopped', { reason: failure.text, 'data-dir': flags.dataDir });
      return failure;
    },
  );
  return {
    ready,
    ended,
    get problems() {
      return member.running.problems;
    },
    get clientUrls() {
      return ports.urls;
    },
    leads: (timeoutMs) => member.running.leads(timeoutMs),
    stop: (waitMs) => member.stop(waitMs),
  };
}
