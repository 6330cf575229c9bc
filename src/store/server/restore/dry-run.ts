/**
 * Checks, without writing anything, whether a restore and the following start would succeed. etcd may still be running.
 */

import { formatSize } from '../../../common/format-size.ts';
import { availableOnDisk } from '../backup/free-space.ts';
import { readBackup } from '../backup/read-backup.ts';
import type { RestoredState } from '../backup/restore-types.ts';
import { type BackupSummary, summarizeBackup } from '../backup/summary.ts';
import type { MemberFlags } from '../config/flags.ts';
import { DataError } from '../directory/data-error.ts';
import { isEtcdDirectory } from '../directory/etcd-files.ts';
import type { Problem } from '../log/problems.ts';
import { type EtcdInfo, readEtcdDirectory } from '../takeover/etcd-directory.ts';
import { summarizeState } from '../takeover/etcd-state.ts';
import { type Finding, finding, lossFindings, quotaFinding, userFindings } from './findings.ts';
import { addressFindings, flagFindings } from './flag-findings.ts';
import { checkHasOnlyEtcd, checkIsNew } from './new-directory.ts';
import {
  type BackupChoice,
  formatInitialCluster,
  kindOf,
  migrationPlan,
  nearestExisting,
  type Plan,
  planFromFlags,
  type RestoreOptions,
  withNewestBackup,
} from './plan.ts';

export type CheckCertificates = (
  flags: MemberFlags,
) => readonly (Problem & { readonly isFatal: boolean })[];

export interface DryRunReport {
  readonly findings: readonly Finding[];
  /** Undefined if the source cannot be restored. */
  readonly outcome?: {
    readonly from: number;
    readonly bumpRevision: number | null;
    readonly choice?: BackupChoice;
  };
}

interface Source extends BackupSummary, Pick<RestoredState, 'access' | 'wasEnabledInStore'> {
  readonly etcd?: EtcdInfo & { readonly isRunning: boolean };
  readonly choice?: BackupChoice;
}

/**
 * A dry run continues after a failure, so that one run reports all failures.
 *
 * @throws the file system's error, or that of `onProgress`
 */
export async function dryRun(
  options: RestoreOptions,
  flags: MemberFlags,
  checkCertificates: CheckCertificates,
): Promise<DryRunReport> {
  const findings: Finding[] = [];
  const attempt = async <Result>(topic: Finding['topic'], work: () => Result | Promise<Result>) => {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      findings.push(finding(topic, 'failure', error.message));
      return null;
    }
  };
  const source = await attempt('data', () => summarizeSource(options, flags));
  const etcd = source?.etcd;
  if (source !== null) findings.push(dataFinding(source));
  const plan =
    source &&
    (await attempt('members', () =>
      etcd ? migrationPlan(options, flags, etcd) : planFromFlags(options, flags),
    ));
  if (plan !== null) findings.push(...memberFindings(plan, etcd), ...addressFindings(plan, flags));
  if (source !== null) {
    const { databaseBytes } = source;
    await attempt('directory', async () => {
      (etcd && isEtcdDirectory(flags.dataDir) ? checkHasOnlyEtcd : checkIsNew)(flags.dataDir);
      findings.push(await spaceFinding(flags.dataDir, databaseBytes));
    });
    findings.push(
      quotaFinding(databaseBytes, plan ?? { bumpRevision: 0 }, flags),
      ...userFindings(source, flags),
    );
  }
  findings.push(
    ...certificateFindings(checkCertificates, plan, flags),
    ...(await flagFindings(flags)),
  );
  if (source === null || plan === null) return { findings };
  return {
    findings,
    outcome: { ...source, from: source.revision, bumpRevision: plan.bumpRevision },
  };
}

function summarizeSource(
  options: RestoreOptions,
  { dataDir, walDir }: MemberFlags,
): Promise<Source> {
  const { source, onProgress } = options;
  const summarizeFile = (path: string): Promise<Source> =>
    readBackup(path, options, async (backup) => {
      const { access, wasEnabledInStore } = backup;
      return { ...(await summarizeBackup(backup, onProgress)), access, wasEnabledInStore };
    });
  const summarizeEtcd = (): Promise<Source> =>
    readEtcdDirectory(source, { walDir, mayRun: true, onProgress }, async (etcd) => ({
      ...(await summarizeState(etcd.records, etcd.isRunning, onProgress)),
      wasEnabledInStore: etcd.records.database.wasEnabledInStore,
      etcd: { ...etcd.info, isRunning: etcd.isRunning() },
    }));
  switch (kindOf(source, dataDir)) {
    case 'file':
      return summarizeFile(source);
    case 'backups':
      return withNewestBackup(options, summarizeFile);
    case 'member':
      throw new DataError(
        `${source} is a member's data directory, which --dry-run cannot read: ` +
          'check a backup of it instead',
      );
    case 'etcd':
      // Retry once if a file has disappeared, because a running etcd deletes old WAL segments every 30 s.
      return summarizeEtcd().catch((error: unknown) => {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
        return summarizeEtcd();
      });
  }
}

function dataFinding({ revision, etcd, choice }: Source): Finding {
  if (etcd === undefined) {
    return finding(
      'data',
      'ok',
      `${choice?.used.path ?? 'the backup'} is intact, and has revision ${revision}`,
    );
  }
  const { last, isRunning } = etcd;
  const end = `etcd's log ends in term ${last.term} at entry ${last.index}`;
  return finding(
    'data',
    'ok',
    isRunning ? `${end}. etcd is still running: stop it before the restore` : end,
  );
}

function* memberFindings(plan: Plan, etcd: EtcdInfo | undefined): Iterable<Finding> {
  yield finding('members', 'ok', formatInitialCluster(plan));
  if (etcd === undefined) return;
  yield* lossFindings(etcd, plan);
  if (plan.isContinued || plan.bumpRevision === 0) return;
  const text =
    'this creates a new cluster with a higher revision. Recent writes that only other voters have may be lost. ' +
    "To keep the existing etcd cluster, use etcd's --data-dir and omit --force-new-cluster";
  yield finding('members', 'warning', text);
}

/**
 * Checks free space against an upper bound for the result and the temporary files. The exact need depends on
 * compression.
 */
async function spaceFinding(dataDir: string, bytes: number): Promise<Finding> {
  const availableBytes = Math.max(0, await availableOnDisk(nearestExisting(dataDir)));
  if (availableBytes > 3 * bytes)
    return finding('directory', 'ok', `${dataDir} has enough free space`);
  const text =
    `the disk of ${dataDir} has ${formatSize(availableBytes)} to spare, and the restore needs up to ` +
    `${formatSize(3 * bytes)}: free up space, or compact etcd's history`;
  return finding('directory', availableBytes <= bytes / 10 ? 'failure' : 'warning', text);
}

function certificateFindings(
  check: CheckCertificates,
  plan: Plan | null,
  flags: MemberFlags,
): Finding[] {
  // The other members check this member's certificate against the address that they dial.
  const advertisePeerUrls = plan?.initialCluster.get(flags.name) ?? flags.advertisePeerUrls;
  const problems = [
    ...check({ ...flags, advertisePeerUrls }),
    ...[...flags.disabledChecks.values()].map((problem) => ({ ...problem, isFatal: false })),
  ];
  if (problems.length === 0) {
    const hasAny = flags.clientTls !== null || flags.peerTls !== null;
    return [
      finding(
        'certificates',
        'ok',
        hasAny ? 'the store can use the certificates' : 'no address uses TLS',
      ),
    ];
  }
  return problems.map(({ what, cause, remedy, isFatal }) =>
    finding(
      'certificates',
      isFatal ? 'failure' : 'warning',
      `${what}: ${cause}. Remedy: ${remedy}`,
    ),
  );
}
