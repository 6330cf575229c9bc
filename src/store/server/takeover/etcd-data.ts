/** Detects existing etcd data, so that a member never starts empty in its place. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { joinPhrases, phrase, raftwright, setting, type Text } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import { identityFile } from '../../../persistence/identity.ts';
import { readBootstrap } from '../cluster/bootstrap.ts';
import type { MemberFlags } from '../config/flags.ts';
import { etcdSegments, etcdSegmentsIn, isEtcdDirectory } from '../directory/etcd-files.ts';
import { hasMember } from '../directory/files.ts';
import type { Log } from '../log/logger.ts';

/**
 * Refuses to start with an empty keyspace in place of an etcd member that has data, because clients would conclude that
 * all keys were deleted.
 *
 * @throws Error when etcd has data at these flags, and this member has none
 */
export function checkEtcdData(flags: MemberFlags, log: Log): void {
  const { dataDir, etcdDataDir, walDir } = flags;
  if (hasMember(dataDir) && !(isEtcdDirectory(etcdDataDir) && belongsToOtherMember(flags)))
    return warnIfEtcdHasNewerData(flags, log);
  const directory = [etcdDataDir, dataDir].find(isEtcdDirectory);
  if (directory === undefined && (walDir === null || etcdSegmentsIn(walDir).length === 0)) return;
  if (!hasMember(dataDir) && isOutvoted(flags)) return;
  if (directory !== undefined) {
    throw new PhrasedError(
      joinPhrases([
        `${directory} contains etcd data. To start without it, move ${join(directory, 'member')} away.`,
        phrase`To migrate that data, stop all etcd members, and run: ${commandFor(directory, flags)}`,
      ]),
    );
  }
  throw new PhrasedError(
    joinPhrases([
      `${walDir} contains etcd's log, but ${etcdDataDir} does not contain its database.`,
      phrase`Correct ${setting('data-dir')}. To start without that data, move the log away`,
    ]),
  );
}

/**
 * Whether this member discarded its migrated etcd state in order to fetch the majority's. False if members.json is
 * unreadable, as it may be after an interrupted migration.
 */
function isOutvoted(flags: MemberFlags): boolean {
  try {
    return readBootstrap(flags)?.isOutvoted === true;
  } catch {
    return false;
  }
}

/**
 * Whether the data directory belongs to another member. That can happen because, unlike in etcd, the default data
 * directory does not depend on the member's name.
 */
function belongsToOtherMember(flags: MemberFlags): boolean {
  const stored = flags.dataDir === flags.etcdDataDir ? null : readBootstrap(flags);
  return stored !== null && (stored.published?.name ?? stored.node) !== flags.name;
}

/** Warns if etcd has written to its log since this member's directory was created. */
function warnIfEtcdHasNewerData({ dataDir, etcdDataDir, walDir }: MemberFlags, log: Log): void {
  const timeOf = (path: string): number => statSync(path).mtimeMs;
  try {
    const last = etcdSegments(etcdDataDir, walDir).at(-1);
    if (last === undefined || timeOf(last) <= timeOf(join(dataDir, identityFile))) return;
    log('warn', 'etcd has written data that this member does not have', {
      file: last,
      remedy:
        "move etcd's files to another directory. If you need their data, restore from that directory",
    });
  } catch {
    // Skip the warning if etcd's files are unreadable. The member does not need them.
  }
}

/**
 * Builds the `restore` command line that migrates this etcd directory. It needs no address flags, because etcd's data
 * lists the members.
 */
function commandFor(directory: string, flags: MemberFlags): Text {
  const { walDir, name, clusterToken, forcesNewCluster } = flags;
  const args = [
    'restore',
    directory.replace(/^-/, './-'),
    `--name=${name}`,
    `--data-dir=${directory}`,
    ...(walDir === null ? [] : [`--wal-dir=${walDir}`]),
    ...(forcesNewCluster ? [`--initial-cluster-token=${clusterToken}`, '--force-new-cluster'] : []),
  ];
  return joinPhrases([raftwright, ...args.map(shellQuote)]);
}
