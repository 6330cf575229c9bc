/** `raftwright wal`: examines, checks and repairs a node's data directory. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from '../common/escape-controls.ts';
import { withRemedy } from '../common/system-remedy.ts';
import { examineState } from '../identity/index.ts';
import type { Disk } from '../storage/disk.ts';
import { type Examination, examineStore } from '../storage/examine.ts';
import { identityFile } from '../storage/identity.ts';
import { userOf } from '../storage/node-disk.ts';
import { StoreRefusal } from '../storage/refusal.ts';
import { repairStore } from '../storage/repair.ts';
import { planRepair, type RepairPlan } from '../storage/repair-plan.ts';
import { contentsOf } from '../storage/store-reading.ts';
import { DataFault } from '../store/server/directory/data-fault.ts';
import { dataDirectoryOf, logStoreDisk } from '../store/server/directory/log-directory.ts';
import { exitStatus, UsageError } from './exit-status.ts';
import { integerFlag, parseFlags } from './flags.ts';
import { examinationJson, recordJson } from './wal-json.ts';
import {
  adviceLines,
  findingLines,
  keptLines,
  lossLines,
  repairStepLines,
  tornTailLines,
  warning,
} from './wal-repair-text.ts';
import { tablesLine, type WithTables, withTables } from './wal-tables.ts';
import { fileLines, recordLine, summaryLines } from './wal-text.ts';

export const walHelp = `Usage: raftwright wal inspect|verify|repair DIR [flags]

Works on DIR, the data directory of one node of any kind. If a node refuses to start, see
docs/library/troubleshooting.md#when-a-node-refuses-to-start.

  inspect     print its node, term and vote, entries, segments and snapshots. Changes nothing
      --records       also print each record of the log, one per line
      --from INDEX    print only entries from this index on
      --to INDEX      print only entries up to this index
      --json          print one JSON object per line, for programs
  verify      read everything as a starting node does, and print each problem. Changes nothing
  repair      print how a damaged store can be repaired, and what the repair loses. Changes nothing
      --yes           repair it; the old files are kept in DIR, with names that end in .damaged

Exit status: 0 a node can start on it (also with an incomplete last write after a crash: the next
start removes it), 1 a node refuses to start on it, 254 DIR is not a data directory, or cannot be
read.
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
        throw new UsageError(`wal needs inspect, verify or repair, and not ${action}; see --help`);
    }
  } catch (error) {
    const isOfFileSystem = (error as NodeJS.ErrnoException).code !== undefined;
    if (!isOfFileSystem) throw error;
    throw new UsageError(withRemedy((error as Error).message));
  }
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
  const { disk, user } = await storeIn(positionals);
  const examination = await examine(disk, user);
  if (values.json) say(examinationJson(examination, disk.path, user));
  else {
    const summary = [...summaryLines(examination), ...tablesLine(examination)];
    say([...headLines(examination, disk), ...summary, '']);
    say([...fileLines(examination), ...findingsAndTail(examination)]);
  }
  if (values.records || from !== null || to !== null) {
    if (!values.json) say(['']);
    const isWanted = (index: number): boolean => index >= (from ?? 0) && index <= (to ?? index);
    const isAll = from === null && to === null;
    await examineStore(disk, (record, place, isBeyondDamage) => {
      if (!isAll && !(record.kind === 'entry' && isWanted(record.entry.index))) return;
      if (values.json) say([recordJson(record, place, isBeyondDamage)]);
      else say([`${recordLine(record, place)}${isBeyondDamage ? ' (beyond the damage)' : ''}`]);
    });
  }
  return statusOf(examination);
}

async function verify(args: readonly string[]): Promise<number> {
  const { positionals } = parseFlags({ args: [...args], allowPositionals: true });
  const { disk, user } = await storeIn(positionals);
  const examination = await examine(disk, user);
  say([...headLines(examination, disk), ...summaryLines(examination), ...tablesLine(examination)]);
  say(findingsAndTail(examination));
  if (examination.findings.length > 0) {
    say(['', ...adviceLines(await planRepair(disk), examination, disk.path)]);
  }
  return statusOf(examination);
}

async function repair(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: { yes: { type: 'boolean', default: false } },
  });
  const { disk, user } = await storeIn(positionals);
  if (!values.yes) {
    if (user !== null) return refuse(disk, user);
    const examination = await examine(disk, user);
    const plan = await planRepair(disk);
    sayPlan(plan, examination, disk);
    if (plan.kind === 'possible') {
      say(['', `Nothing was changed. To do it: raftwright wal repair ${disk.path} --yes`]);
    }
    return statusOf(examination);
  }
  try {
    await disk.acquire();
  } catch (error) {
    if (error instanceof StoreRefusal) return refuse(disk, user);
    throw error;
  }
  try {
    return await repairNow(disk);
  } finally {
    await disk.release();
  }
}

async function repairNow(disk: Disk): Promise<number> {
  const examination = await examineOnce(disk);
  const plan = await planRepair(disk);
  sayPlan(plan, examination, disk);
  if (plan.kind === 'notNeeded') return statusOf(examination);
  if (plan.kind === 'impossible') return exitStatus.invalid;
  const kept = await repairStore(disk, plan.repairSteps);
  say(['', 'Repaired and verified: the node can start.']);
  say([...keptLines(kept), '', ...summaryLines(await examineStore(disk))]);
  const losses = plan.repairSteps.flatMap(({ loss }) => loss ?? []);
  if (losses.length > 0) process.stderr.write(`\n${warning(losses, disk.path)}\n`);
  return exitStatus.valid;
}

function sayPlan(plan: RepairPlan, examination: Examination, disk: Disk): void {
  say([...headLines(examination, disk), ...summaryLines(examination)]);
  say(findingsAndTail(examination));
  switch (plan.kind) {
    case 'notNeeded':
      if (examination.findings.length === 0) return say(['There is nothing to repair.']);
      return say(['', ...adviceLines(plan, examination, disk.path)]);
    case 'impossible':
      return say(['', ...adviceLines(plan, examination, disk.path)]);
    case 'possible':
      say(['', 'The repair:', ...plan.repairSteps.flatMap(repairStepLines)]);
      say(['  The old files are kept first, under names that end in .damaged.']);
      return say(['', ...lossLines(plan.repairSteps)]);
  }
}

function refuse({ path }: Disk, user: number | null): number {
  const who = user === null ? 'another process' : `process ${user}`;
  process.stderr.write(`raftwright wal: ${path} is in use by ${who}; stop it first\n`);
  return exitStatus.invalid;
}

/** @throws UsageError when there is no store */
async function storeIn(
  positionals: readonly string[],
): Promise<{ readonly disk: Disk; readonly user: number | null }> {
  const [directory] = positionals;
  if (directory === undefined || positionals.length > 1) {
    throw new UsageError('wal takes one directory; see raftwright wal --help');
  }
  const stat = statSync(directory, { throwIfNoEntry: false });
  if (stat === undefined) throw new UsageError(`${directory} does not exist`);
  if (!stat.isDirectory()) throw new UsageError(`${directory} is no directory`);
  const owner = dataDirectoryOf(directory);
  if (owner !== null)
    throw new UsageError(`${directory} has only the log: name its data directory, ${owner}`);
  let disk: Disk;
  try {
    disk = logStoreDisk(directory);
  } catch (error) {
    throw error instanceof DataFault ? new UsageError(error.message) : error;
  }
  const contents = contentsOf(await disk.list());
  if (contents === 'nothing') throw new UsageError(noStore(directory));
  return { disk, user: await userOf(directory) };
}

function noStore(directory: string): string {
  const isStore = (name: string): boolean =>
    statSync(join(directory, name, identityFile), { throwIfNoEntry: false }) !== undefined;
  const stores = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && isStore(entry.name))
    .map(({ name }) => join(directory, name))
    .sort();
  if (stores.length === 0) return `${directory} is no data directory: it has no ${identityFile}`;
  return `${directory} has the data directories of several nodes; name one: ${stores.join(', ')}`;
}

async function examineOnce(disk: Disk): Promise<WithTables> {
  const examination = await withTables(await examineStore(disk), disk);
  const state = await examineState(disk);
  if (!('problem' in state)) return examination;
  return { ...examination, findings: [...examination.findings, state] };
}

const attemptsInUse = 3;
const retry = 'try again, or stop the process that uses it';

/** Examines a store, again if that fails, because a running node may be writing to it. */
async function examine(disk: Disk, user: number | null): Promise<WithTables> {
  if (user !== null) {
    const { path } = disk;
    process.stderr.write(
      `raftwright wal: ${path} is in use by process ${user}; its writes in progress may look torn\n`,
    );
  }
  for (let attempt = 1; ; attempt++) {
    const isLast = user === null || attempt === attemptsInUse;
    try {
      const examination = await examineOnce(disk);
      if (isLast || examination.findings.length === 0) return examination;
    } catch (error) {
      if (user === null || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      if (isLast) throw new UsageError(`${disk.path} changes faster than it can be read: ${retry}`);
    }
  }
}

function headLines({ contents, findings, tornTail }: Examination, { path }: Disk): string[] {
  if (contents === 'unfinished') {
    return [`${path}: its creation was interrupted; the next start creates it again`];
  }
  if (findings[0]?.problem === 'newerFormat') {
    return [`${path}: REFUSED, a newer version of this program has written it`];
  }
  if (findings.length > 0) {
    return [`${path}: DAMAGED, a start refuses it. What can be read up to the damage:`];
  }
  return [
    `${path}: sound${tornTail === null ? '' : '; its last write is incomplete because of a crash'}`,
  ];
}

function findingsAndTail({ findings, tornTail, later, point }: Examination): string[] {
  return [
    ...findings.flatMap((finding) => findingLines(finding, { point, later })),
    ...(tornTail === null ? [] : tornTailLines(tornTail)),
  ];
}

function statusOf({ findings }: Examination): number {
  return findings.length === 0 ? exitStatus.valid : exitStatus.invalid;
}

/** Escapes control characters, because stored names may contain any text. */
function say(lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${escapeControls(line)}\n`).join(''));
}
