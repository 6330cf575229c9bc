/** `raftwright wal`: examines, checks and repairs a node's data directory. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { exitStatus, UsageError } from '../../../cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../../cli/flags.ts';
import { escapeControls } from '../../../common/escape-controls.ts';
import { messageOf } from '../../../common/message-of.ts';
import { withRemedy } from '../../../common/system-remedy.ts';
import type { Disk } from '../../../persistence/disk/disk.ts';
import { lockHolderOf } from '../../../persistence/disk/node-disk.ts';
import { identityFile } from '../../../persistence/identity.ts';
import {
  corruptionOf,
  type FileCorruption,
} from '../../../persistence/integrity/file-corruption.ts';
import { StoreRefusal } from '../../../persistence/refusal.ts';
import { type Examination, examineStore } from '../../../persistence/repair/examine.ts';
import { repairStore } from '../../../persistence/repair/repair.ts';
import { planRepair, type RepairPlan } from '../../../persistence/repair/repair-plan.ts';
import { contentsOf } from '../../../persistence/store-reading.ts';
import { DataError } from '../../server/directory/data-error.ts';
import { dataDirectoryOf, logStoreDisk } from '../../server/directory/log-directory.ts';
import { type DirectoryExamination, examineDirectory } from './wal-directory.ts';
import { examinationJson, recordJson, unreadableJson } from './wal-json.ts';
import {
  adviceLines,
  dataLossWarning,
  findingLines,
  harmlessLines,
  lossLines,
  quarantinedFileLines,
  repairStepLines,
  tornTailLines,
  unreadableLines,
} from './wal-repair-text.ts';
import { tablesLine } from './wal-tables.ts';
import { fileLines, recordLine, summaryLines } from './wal-text.ts';

export const walHelp = `Usage: raftwright wal inspect|verify|repair DIR [flags]

Works on DIR, the data directory of one node of any kind. If a node refuses to start, see
docs/data-directory.md#when-a-node-refuses-to-start.

  inspect     print its node, term and vote, entries, segments and snapshots. Changes nothing
      --records       also print each record of the log, one per line
      --from INDEX    print only entries from this index on
      --to INDEX      print only entries up to this index
      --json          print one JSON object per line, for programs
  verify      read every file, and report any corruption and how to recover. Changes nothing
      --json          print only the summary object of inspect --json
  repair      print how a damaged store can be repaired, and what the repair loses. Changes nothing
      --yes           repair it; the old files are kept in DIR, with names that end in .damaged

Exit status: 0 a node can start on it (also with an incomplete last write after a crash: the next
start removes it), 1 it is damaged, or a node refuses it, 254 DIR is not a data directory, or cannot
be read.
`;

export async function walCommand(args: readonly string[]): Promise<number> {
  const [action, ...rest] = args;
  if (action === undefined || ['--help', '-h'].some((flag) => args.includes(flag))) {
    (action === undefined ? process.stderr : process.stdout).write(walHelp);
    return action === undefined ? exitStatus.usage : exitStatus.valid;
  }
  try {
    switch (action) {
      case 'inspect':
        return await inspect(rest);
      case 'verify':
        return await verify(rest);
      case 'repair':
        return await repair(rest);
      default:
        throw new UsageError(
          `unknown wal command "${action}": use inspect, verify or repair; see --help`,
        );
    }
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption !== null) return printUnreadable(corruption, rest);
    const isFileSystemError = (error as NodeJS.ErrnoException).code !== undefined;
    if (!isFileSystemError) throw error;
    throw new UsageError(String(withRemedy(messageOf(error), error)));
  }
}

/** Reports corruption that makes further examination impossible, such as an unreadable file. */
function printUnreadable(corruption: FileCorruption, args: readonly string[]): number {
  const finding = {
    problem: 'damaged',
    file: corruption.where,
    offset: null,
    what: corruption.what,
  } as const;
  if (args.includes('--json')) printLines([unreadableJson(finding)]);
  else printLines([...findingLines(finding, { point: null, later: null }), '', ...unreadableLines]);
  return exitStatus.invalid;
}

async function inspect(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      records: { type: 'boolean', default: false },
      from: { type: 'string' },
      to: { type: 'string' },
      json: { type: 'boolean', default: false },
    },
  });
  const indexFlag = (name: string, text: string | undefined): number | null =>
    text === undefined ? null : integerFlag(name, text, 0, Number.MAX_SAFE_INTEGER);
  const from = indexFlag('from', values.from);
  const to = indexFlag('to', values.to);
  const { disk, lockHolderPid } = await openDataDirectory(positionals);
  const examination = await examine(disk, lockHolderPid);
  if (values.json) printLines(examinationJson(examination, disk.path, lockHolderPid));
  else {
    const summary = [...summaryLines(examination), ...tablesLine(examination)];
    printLines([...verdictLines(examination, disk), ...summary, '']);
    printLines([...fileLines(examination), ...problemLines(examination)]);
  }
  if (values.records || from !== null || to !== null) {
    if (!values.json) printLines(['']);
    const isInRange = (index: number): boolean => index >= (from ?? 0) && index <= (to ?? index);
    const isAll = from === null && to === null;
    await examineStore(disk, (record, location, isBeyondCorruption) => {
      if (!isAll && !(record.kind === 'entry' && isInRange(record.entry.index))) return;
      if (values.json) printLines([recordJson(record, location, isBeyondCorruption)]);
      else
        printLines([
          `${recordLine(record, location)}${isBeyondCorruption ? ' (beyond the damage)' : ''}`,
        ]);
    });
  }
  return statusOf(examination);
}

async function verify(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: { json: { type: 'boolean', default: false } },
  });
  const { disk, lockHolderPid } = await openDataDirectory(positionals);
  const examination = await examine(disk, lockHolderPid);
  if (values.json) {
    printLines(examinationJson(examination, disk.path, lockHolderPid).slice(0, 1));
    return statusOf(examination);
  }
  printLines([
    ...verdictLines(examination, disk),
    ...summaryLines(examination),
    ...tablesLine(examination),
  ]);
  printLines(problemLines(examination));
  if (examination.findings.length > 0) {
    printLines(['', ...adviceLines(await planRepair(disk), examination, disk.path)]);
  }
  return statusOf(examination);
}

async function repair(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: { yes: { type: 'boolean', default: false } },
  });
  const { disk, lockHolderPid } = await openDataDirectory(positionals);
  if (!values.yes) {
    if (lockHolderPid !== null) return reportInUse(disk, lockHolderPid);
    const examination = await examine(disk, lockHolderPid);
    const plan = await planRepair(disk);
    printPlan(plan, examination, disk);
    if (plan.kind === 'possible') {
      printLines([
        '',
        `Nothing was changed. To apply the repair: raftwright wal repair ${disk.path} --yes`,
      ]);
    }
    return statusOf(examination);
  }
  try {
    await disk.acquire();
  } catch (error) {
    if (error instanceof StoreRefusal) return reportInUse(disk, lockHolderPid);
    throw error;
  }
  try {
    return await applyRepair(disk);
  } finally {
    await disk.release();
  }
}

async function applyRepair(disk: Disk): Promise<number> {
  const examination = await examineDirectory(disk);
  const plan = await planRepair(disk);
  printPlan(plan, examination, disk);
  if (plan.kind === 'notNeeded') return statusOf(examination);
  if (plan.kind === 'impossible') return exitStatus.invalid;
  const quarantined = await repairStore(disk, plan.repairSteps);
  const [remaining] = (await examineDirectory(disk)).findings;
  if (remaining === undefined) printLines(['', 'Repaired and verified: the node can start.']);
  else
    printLines([
      '',
      'The log is repaired, but this problem remains:',
      ...findingLines(remaining, { point: null, later: null }),
    ]);
  printLines([...quarantinedFileLines(quarantined), '', ...summaryLines(await examineStore(disk))]);
  const losses = plan.repairSteps.flatMap(({ loss }) => loss ?? []);
  if (losses.length > 0) process.stderr.write(`\n${dataLossWarning(losses, disk.path)}\n`);
  return remaining === undefined ? exitStatus.valid : exitStatus.invalid;
}

function printPlan(plan: RepairPlan, examination: DirectoryExamination, disk: Disk): void {
  printLines([...verdictLines(examination, disk), ...summaryLines(examination)]);
  printLines(problemLines(examination));
  switch (plan.kind) {
    case 'notNeeded':
      if (examination.findings.length === 0) return printLines(['There is nothing to repair.']);
      return printLines(['', ...adviceLines(plan, examination, disk.path)]);
    case 'impossible':
      return printLines(['', ...adviceLines(plan, examination, disk.path)]);
    case 'possible':
      printLines(['', 'The repair:', ...plan.repairSteps.flatMap(repairStepLines)]);
      printLines(['  The old files are first backed up under names that end in .damaged.']);
      return printLines(['', ...lossLines(plan.repairSteps)]);
  }
}

function reportInUse({ path }: Disk, lockHolderPid: number | null): number {
  const lockHolderText = lockHolderPid === null ? 'another process' : `process ${lockHolderPid}`;
  process.stderr.write(`raftwright wal: ${path} is in use by ${lockHolderText}; stop it first\n`);
  return exitStatus.invalid;
}

/** @throws UsageError unless the only argument is a data directory */
async function openDataDirectory(
  positionals: readonly string[],
): Promise<{ readonly disk: Disk; readonly lockHolderPid: number | null }> {
  const [directory] = positionals;
  if (directory === undefined || positionals.length > 1) {
    throw new UsageError('wal requires exactly one directory; see raftwright wal --help');
  }
  const stat = statSync(directory, { throwIfNoEntry: false });
  if (stat === undefined) throw new UsageError(`${directory} does not exist`);
  if (!stat.isDirectory()) throw new UsageError(`${directory} is not a directory`);
  const owner = dataDirectoryOf(directory);
  if (owner !== null)
    throw new UsageError(
      `${directory} contains only the log: specify its data directory, ${owner}`,
    );
  let disk: Disk;
  try {
    disk = logStoreDisk(directory);
  } catch (error) {
    throw error instanceof DataError ? new UsageError(error.message) : error;
  }
  const contents = contentsOf(await disk.list());
  if (contents === 'nothing') throw new UsageError(noStoreMessage(directory));
  return { disk, lockHolderPid: await lockHolderOf(directory) };
}

function noStoreMessage(directory: string): string {
  const isStore = (name: string): boolean =>
    statSync(join(directory, name, identityFile), { throwIfNoEntry: false }) !== undefined;
  const stores = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && isStore(entry.name))
    .map(({ name }) => join(directory, name))
    .sort();
  if (stores.length === 0) return `${directory} is not a data directory: it has no ${identityFile}`;
  return `${directory} contains the data directories of several nodes; specify one: ${stores.join(', ')}`;
}

const maxAttemptsWhileInUse = 3;
const retryHint = 'try again, or stop the process that uses it';

/** Examines a store, and retries on failure if a running node may be writing to it. */
async function examine(disk: Disk, lockHolderPid: number | null): Promise<DirectoryExamination> {
  if (lockHolderPid !== null) {
    const { path } = disk;
    process.stderr.write(
      `raftwright wal: ${path} is in use by process ${lockHolderPid}; its writes in progress may look torn\n`,
    );
  }
  for (let attempt = 1; ; attempt++) {
    const isLast = lockHolderPid === null || attempt === maxAttemptsWhileInUse;
    try {
      const examination = await examineDirectory(disk);
      if (isLast || examination.findings.length === 0) return examination;
    } catch (error) {
      const { code, problem } = error as NodeJS.ErrnoException & Partial<StoreRefusal>;
      if (lockHolderPid === null || (code !== 'ENOENT' && problem !== 'missing')) throw error;
      if (isLast)
        throw new UsageError(`${disk.path} changes faster than it can be read: ${retryHint}`);
    }
  }
}

function verdictLines(
  { contents, findings, harmless, tornTail }: DirectoryExamination,
  { path }: Disk,
): string[] {
  if (contents === 'unfinished') {
    return [`${path}: its creation was interrupted; the next start creates it again`];
  }
  if (findings[0]?.problem === 'newerFormat') {
    return [`${path}: REFUSED, written by a newer version of this program`];
  }
  if (findings.length > 0) {
    return [`${path}: DAMAGED, a node cannot use it. Readable contents up to the damage:`];
  }
  if (harmless.length > 0)
    return [`${path}: DAMAGED, but nothing is lost, and a node can start on it`];
  return [
    `${path}: sound${tornTail === null ? '' : '; its last write is incomplete because of a crash'}`,
  ];
}

function problemLines({
  findings,
  harmless,
  tornTail,
  later,
  point,
}: DirectoryExamination): string[] {
  return [
    ...findings.flatMap((finding) => findingLines(finding, { point, later })),
    ...harmless.flatMap(harmlessLines),
    ...(tornTail === null ? [] : tornTailLines(tornTail)),
  ];
}

function statusOf({ findings }: Examination): number {
  return findings.length === 0 ? exitStatus.valid : exitStatus.invalid;
}

/** Escapes control characters, because stored names may contain any text. */
function printLines(lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${escapeControls(line)}\n`).join(''));
}
