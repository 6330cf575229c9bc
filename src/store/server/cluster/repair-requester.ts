/**
 * A member that is too corrupt to start asks its peers to approve a repair. This module sets up the identity and the
 * connections for that request.
 */

import { join } from 'node:path';
import { readSurvivingIdentity } from '../../../cluster/identity/index.ts';
import type { RepairRequester } from '../../../cluster/startup/life-cycle.ts';
import type { Network } from '../../../cluster/transport/index.ts';
import { version } from '../../../common/version.ts';
import type { Disk } from '../../../persistence/index.ts';
import { hasRandomPeerPort } from '../config/address-flags.ts';
import type { MemberFlags } from '../config/flags.ts';
import { dialAddressOf, listenAddressesOf } from '../config/urls.ts';
import { forceNewClusterMarker } from '../directory/files.ts';
import { logStoreDisk } from '../directory/log-directory.ts';
import type { Host } from '../host.ts';
import type { Certificates } from '../tls/certificates.ts';
import { peerUrlsOf } from './address-book.ts';
import { type Bootstrap, readBootstrap } from './bootstrap.ts';
import { Levels, peerUrlFromHandshake } from './levels.ts';

export interface RepairRequesterOptions {
  readonly flags: MemberFlags;
  readonly host: Host;
  readonly readPeerTls: () => Promise<Certificates | null>;
  readonly wrapNetwork?: (network: Network) => Network;
}

/** Limits the number of peers, because an inbound connection can claim any name. */
const maxPeers = 64;

/** @param urls an output map that receives the URL of each member, including members that connect later */
export async function createRepairRequester(
  options: RepairRequesterOptions,
  urls: Map<string, string>,
): Promise<RepairRequester> {
  const { flags, host } = options;
  const survivingIdentity = await readSurvivingIdentity(diskOf(options));
  const bootstrap = intactBootstrap(flags, host);
  const { node = flags.bootstrapName, cluster: name = '' } =
    survivingIdentity.identity ?? bootstrap ?? {};
  const configured = [...flags.initialCluster].map(
    ([member, [url = '']]) => [member, url] as const,
  );
  for (const [member, url] of bootstrap ? peerUrlsOf(bootstrap, flags) : configured)
    urls.set(member, url);
  const boundNodes = survivingIdentity.cluster?.bindings.flatMap((it) =>
    it.directory === null ? [] : it.node,
  );
  const isForced =
    flags.forcesNewCluster && host.files.read(join(flags.dataDir, forceNewClusterMarker)) === null;
  return {
    node,
    name,
    survivingIdentity,
    run: host.randomBytes(16).toString('hex'),
    voters: isForced ? [node] : [...new Set([node, ...urls.keys(), ...(boundNodes ?? [])])],
    isSupported: true,
    isIdentified:
      survivingIdentity.identity !== null ||
      (bootstrap !== null && survivingIdentity.cluster !== null),
    mayRejoin: flags.isRejoining,
    mayRepair: await host.corruptFiles(flags).mayRepair(),
    network: () => networkOf(options, node, urls),
  };
}

function diskOf({ flags, host }: RepairRequesterOptions): Disk {
  const diskAt = (path: string): Disk => host.disk(path, undefined, false);
  try {
    return logStoreDisk(flags.dataDir, diskAt, host.files);
  } catch {
    return diskAt(flags.dataDir);
  }
}

async function networkOf(
  options: RepairRequesterOptions,
  node: string,
  urls: Map<string, string>,
): Promise<Network> {
  const { flags, host, readPeerTls, wrapNetwork } = options;
  const tls = await readPeerTls();
  const others = [...urls].filter(([member]) => member !== node);
  const network = host.network({
    addresses: Object.fromEntries(others.map(([member, url]) => [member, dialAddressOf(url)])),
    listen: listenAddressesOf(flags.listenPeerUrls),
    isListening: !hasRandomPeerPort(flags),
    about: new Levels(version, () => 0, flags.advertisePeerUrls[0]).about,
    ...(tls && { tls }),
    // Learn addresses from inbound connections, because the files that stored them may be corrupt.
    admit: (peer, about) => {
      const url = peerUrlFromHandshake(about);
      if (url === null || peer === node || urls.has(peer) || urls.size >= maxPeers) return;
      urls.set(peer, url);
      network.addNode(peer, dialAddressOf(url));
    },
  });
  return wrapNetwork?.(network) ?? network;
}

/** Null if members.json is missing or corrupt. */
export function intactBootstrap(flags: MemberFlags, host: Host): Bootstrap | null {
  try {
    return readBootstrap(flags, host.files);
  } catch {
    return null;
  }
}
