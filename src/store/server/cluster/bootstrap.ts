/**
 * What a member needs before it can read its log: its Raft node ID and its peers' addresses. Stored in members.json.
 */

import { join } from 'node:path';
import { type ClusterRecord, readState, stateFile } from '../../../cluster/identity/index.ts';
import { joinPhrases, phrase } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import { type Identity, identityFile, readIdentity } from '../../../persistence/identity.ts';
import {
  type FileCorruption,
  missingText,
} from '../../../persistence/integrity/file-corruption.ts';
import { TimerScope } from '../../../replica/timer-scope.ts';
import type { MemberFlags } from '../config/flags.ts';
import { hostOf, isSecure } from '../config/urls.ts';
import { checkLevel } from '../config/version.ts';
import { parseWithChecksum, stringifyWithChecksum } from '../directory/checksummed-json.ts';
import { membersFile } from '../directory/files.ts';
import { corruptFile, realFiles, type TextFiles } from '../directory/text-files.ts';
import type { Host } from '../host.ts';
import type { Log } from '../log/logger.ts';
import { Problems } from '../log/problems.ts';
import { logRepairedFile } from '../log/repaired-file.ts';
import { wait } from '../pauses.ts';
import type { Certificates } from '../tls/certificates.ts';
import { ClusterSearch } from './cluster-search.ts';
import {
  type EtcdLogEnd,
  findOwnCluster,
  findSelf,
  type IntroducedMember,
  type Introduction,
  queryPeers,
} from './introduction.ts';
import {
  joinFailedError,
  lostDataError,
  memberRemovedError,
  noMajority,
  noResponse,
  notAdded,
  replacementAdvice,
} from './remedies.ts';

export interface Bootstrap {
  /** The cluster name that members exchange when they connect. */
  readonly cluster: string;
  readonly node: string;
  /** The initial members, which form the Raft configuration at the start of the log. */
  readonly first: readonly string[];
  /** The other nodes that this one can reach, and where they listen: host:port. */
  readonly addresses: { readonly [node: string]: string };
  /** Whether each of these addresses uses TLS. If this field is missing, the flags decide. */
  readonly isSecure?: { readonly [node: string]: boolean };
  /** The initial members and their URLs, if they were imported from etcd's data. They override `--initial-cluster`. */
  readonly etcdPeerURLs?: readonly (readonly [node: string, urls: readonly string[]])[];
  /** The position at which etcd's log ended, if this member was migrated from etcd. */
  readonly etcdLog?: EtcdLogEnd | undefined;
  /**
   * Set if this member has dropped its data from etcd, and gets its state from the others: see outvoted-takeover.ts.
   */
  readonly isOutvoted?: true;
  readonly isRemoved?: boolean;
  /** The cluster's feature level: see levels.ts. Missing in a restored directory until its first start. */
  readonly level?: number;
  /** The details that this member last published: see publish.ts. */
  readonly published?: PublishedDetails | undefined;
}

export interface PublishedDetails {
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** How many times the member has rejoined with a new data directory. */
  readonly generation: number;
  /** Set if the member published these details before its data directory was replaced, and has not published since. */
  readonly isInherited?: true;
}

/** The delay between attempts to find the cluster, in milliseconds. */
const retryMs = 250;

export function saveBootstrap(
  directory: string,
  bootstrap: Bootstrap,
  files: TextFiles = realFiles,
): void {
  files.replace(join(directory, membersFile), stringifyWithChecksum(bootstrap, 2));
}

/**
 * Reads the bootstrap from the data directory, or derives it from the flags and the other members' responses.
 *
 * @param extraUrls additional addresses to query, besides those in the flags
 * @throws Error saying what the operator can do
 */
export async function findBootstrap(
  flags: MemberFlags,
  tls: Certificates | null,
  host: Host,
  log: Log = () => {},
  extraUrls: readonly string[] = [],
): Promise<Bootstrap> {
  const stored = await storedBootstrap(flags, host, log);
  if (stored !== null) return stored;
  const timers = new TimerScope(host.clock);
  const search = new ClusterSearch(flags, timers, new Problems(timers, log));
  try {
    const found = await searchCluster(flags, tls, host, log, extraUrls, search);
    search.end();
    return found;
  } finally {
    timers.end();
  }
}

async function searchCluster(
  flags: MemberFlags,
  tls: Certificates | null,
  host: Host,
  log: Log,
  extraUrls: readonly string[],
  search: ClusterSearch,
): Promise<Bootstrap> {
  const { bootstrapName: name, dataDir, initialCluster, isJoining } = flags;
  const others = [...initialCluster].flatMap(([member, urls]) => (member === name ? [] : urls));
  for (let attempt = 1; ; attempt++) {
    const responses = await queryPeers(
      [...others, ...extraUrls],
      flags,
      tls,
      host,
      search.recordResult,
    );
    const found = findOwnCluster(responses, flags);
    checkLevel(found?.level ?? 0);
    const self = found === null ? undefined : findSelf(found, flags);
    // A member that joins an existing cluster acts only on a quorum-confirmed response. Other members act on any
    // response.
    const isAuthoritative = found?.isNewest === true || !isJoining;
    if (isAuthoritative && self?.hasStarted && !(flags.isRejoining && found?.identity)) {
      const cause = `${flags.name} has been a member of this cluster, but its data directory is empty`;
      throw lostDataError(cause, flags);
    }
    // Either no member knows the cluster yet, or the cluster is still bootstrapping.
    const isBootstrapping =
      found === null || (self?.node === name && !found.identity && !isJoining);
    if (isAuthoritative && isBootstrapping) return bootstrapFromFlags(flags);
    // Only a quorum-confirmed response can establish whether this member was added.
    if (
      found !== null &&
      self !== undefined &&
      (found.isNewest || (isAuthoritative && self.node === name))
    ) {
      const bootstrap = bootstrapOf(found, self, flags);
      // Save members.json before the log store is created, because the log store is tied to this node ID, which may
      // differ from the member's name.
      await host.files.createDirectory(dataDir);
      saveBootstrap(dataDir, bootstrap, host.files);
      return bootstrap;
    }
    const blocker = found === null ? noResponse : self === undefined ? notAdded(flags) : noMajority;
    if ((found?.isNewest === true && !isJoining) || search.hasTimedOut) {
      throw joinFailedError(blocker, search.causes);
    }
    if (attempt === 1) log('info', 'waiting to join the cluster', { reason: blocker.cause });
    search.reportBlocker(blocker);
    await wait(host.clock, retryMs);
  }
}

/**
 * Returns the bootstrap stored in the data directory, or null for a new directory. Once a log store exists,
 * `--initial-cluster-token` is ignored.
 */
async function storedBootstrap(
  flags: MemberFlags,
  host: Host,
  log: Log,
): Promise<Bootstrap | null> {
  const { dataDir, initialCluster } = flags;
  const stored = withRestoredAddresses(
    readBootstrap(flags, host.files),
    configuredAddresses(initialCluster),
  );
  if (stored?.isRemoved) throw memberRemovedError(flags);
  if (stored !== null) {
    checkLevel(stored.level ?? 0);
    checkDirectoryOwner(stored, flags);
  }
  if (host.files.read(join(dataDir, identityFile)) === null) return stored;
  const disk = host.disk(dataDir, undefined, false);
  const identity = await readIdentity(disk);
  const { cluster: record } = await readState(disk);
  const corruption = findMetadataCorruption(dataDir, { stored, identity, record });
  if (corruption !== null) {
    // The flags can replace a lost members.json only if they list every member. Otherwise this member could wrongly act
    // as the whole cluster.
    const areFlagsEnough =
      identity.node === flags.bootstrapName &&
      record?.bindings.every(({ node }) => initialCluster.has(node));
    const isHarmless = stored === null ? areFlagsEnough : corruption.where.endsWith(stateFile);
    if (!isHarmless) throw corruptFile(corruption.where, corruption.what);
    logRepairedFile(log, corruption);
  }
  return stored ?? { ...bootstrapFromFlags(flags), cluster: identity.cluster };
}

interface MetadataFiles {
  readonly stored: Bootstrap | null;
  readonly identity: Identity;
  readonly record: ClusterRecord | null;
}

/** Finds corruption that shows only when members.json, store.json and cluster.json are compared. */
export function findMetadataCorruption(
  dataDir: string,
  { stored, identity, record }: MetadataFiles,
): FileCorruption | null {
  const corruption = (file: string, what: string): FileCorruption => ({
    where: join(dataDir, file),
    what,
  });
  if (stored === null) return record === null ? null : corruption(membersFile, missingText);
  if (stored.node !== identity.node || stored.cluster !== identity.cluster) {
    return corruption(membersFile, `it names a different node or cluster than ${identityFile}`);
  }
  // A member publishes its name and URLs only after its cluster has admitted it, so cluster.json must have existed.
  const isLost = record === null && stored.published !== undefined && !stored.published.isInherited;
  return isLost ? corruption(stateFile, missingText) : null;
}

function bootstrapFromFlags({
  clusterToken: cluster,
  bootstrapName: node,
  initialCluster,
}: MemberFlags): Bootstrap {
  return {
    cluster,
    node,
    first: [...initialCluster.keys()],
    addresses: configuredAddresses(initialCluster),
  };
}

/** The members' addresses according to the flags. */
export const configuredAddresses = (
  initialCluster: MemberFlags['initialCluster'],
): Bootstrap['addresses'] =>
  Object.fromEntries([...initialCluster].map(([member, [url = '']]) => [member, hostOf(url)]));

/**
 * Applies the addresses from the flags to a freshly restored directory. `restore` determines the set of members, but
 * the flags may change their addresses until the first start. A directory that was never started is recognized by
 * having no feature level. Addresses imported from etcd are kept.
 */
function withRestoredAddresses(
  stored: Bootstrap | null,
  flagAddresses: Bootstrap['addresses'],
): Bootstrap | null {
  if (stored === null || stored.level !== undefined || stored.etcdPeerURLs) return stored;
  const isMember = ([node]: readonly [string, string]): boolean => stored.first.includes(node);
  const addresses = Object.fromEntries(Object.entries(flagAddresses).filter(isMember));
  return { ...stored, addresses: { ...stored.addresses, ...addresses } };
}

/**
 * Rejects a data directory that was copied from another member, because two processes would then vote as that member.
 * The directory counts as a copy if this process is configured with the address of a different member than the
 * directory's owner. It is accepted if the flags contain the owner's original address, or only unused addresses.
 */
function checkDirectoryOwner({ node, addresses, published }: Bootstrap, flags: MemberFlags): void {
  const { name, dataDir, listenPeerUrls, initialCluster } = flags;
  // If the name matches, skip the address check, because two members may have swapped addresses.
  if (name === (published?.name ?? node)) return;
  const hosts = [...listenPeerUrls, ...(initialCluster.get(name) ?? [])].map(hostOf);
  const owner = addresses[node];
  if (owner === undefined || hosts.includes(owner)) return;
  const localAddress = Object.values(addresses).find((address) => hosts.includes(address));
  if (localAddress === undefined) return;
  throw new PhrasedError(
    joinPhrases([
      `${dataDir} belongs to the member at ${owner}, but ${name} is the member at ${localAddress}:`,
      `two processes would vote as one member. Use the directory of ${name}.`,
      phrase`If that directory is lost, ${replacementAdvice(flags)}`,
    ]),
    { code: 'DIRECTORY_MISMATCH' },
  );
}

/**
 * Reads members.json. Returns null if the file does not exist.
 *
 * @throws StoreRefusal when the file is corrupt
 */
export function readBootstrap(
  { dataDir }: Pick<MemberFlags, 'dataDir'>,
  files: TextFiles = realFiles,
): Bootstrap | null {
  const path = join(dataDir, membersFile);
  const text = files.read(path);
  if (text === null) return null;
  const fields = parseWithChecksum(path, text);
  if (!isBootstrap(fields)) throw corruptFile(path, 'a field is missing, or has the wrong type');
  return fields;
}

const isString = (value: unknown): boolean => typeof value === 'string';

/** Validates the fields, because a stored file need not have a checksum: see checksummed-json.ts. */
function isBootstrap(fields: object): fields is Bootstrap {
  const { cluster, node, first, addresses } = fields as Partial<Bootstrap>;
  if (!Array.isArray(first) || typeof addresses !== 'object' || addresses === null) return false;
  return [cluster, node, ...first, ...Object.values(addresses)].every(isString);
}

function bootstrapOf(found: Introduction, self: IntroducedMember, flags: MemberFlags): Bootstrap {
  const { name, advertisePeerUrls } = flags;
  const { node, peerURLs, hasStarted } = self;
  const urls = [...found.members, { node, peerURLs: advertisePeerUrls }].flatMap(
    ({ node: member, peerURLs: [url] }) => (url === undefined ? [] : [[member, url] as const]),
  );
  return {
    cluster: found.cluster,
    node,
    first: found.first,
    level: found.level,
    addresses: Object.fromEntries(urls.map(([member, url]) => [member, hostOf(url)])),
    isSecure: Object.fromEntries(urls.map(([member, url]) => [member, isSecure(url)])),
    // Record the URLs that the cluster lists for this member, which may have had another address before it lost its
    // data.
    ...(hasStarted && { published: { name, peerURLs, generation: 0, isInherited: true } }),
  };
}
