/** Formats the result of a transaction check for a terminal. */

import { describeProcess } from '../../../model/workload/manual-process.ts';
import type { Anomaly, CycleAnomaly, VersionCycle, VersionStep } from './anomaly.ts';
import type { FoundAnomaly, TransactionsResult } from './check.ts';
import {
  type AnomalyName,
  meaningOf,
  modelsForbidding,
  weakestModelsForbidding,
} from './models.ts';
import type { Reason, VersionReason } from './reason.ts';
import { type AnyTransaction, endOf, type MicroOperation } from './transaction.ts';
import { showList, showText, showVersion } from './values.ts';

/** The maximum number of anomalies described in full. */
const maxAnomalies = 6;

/** How many transactions of one anomaly are shown. */
const maxTransactions = 12;

/** The maximum number of reads and writes printed per transaction. */
const maxOperations = 12;

/** Explains why a history is not valid, one paragraph per anomaly, most severe first. Empty for a valid history. */
export function reasonsOfTransactions(result: TransactionsResult): readonly string[] {
  return result.verdict === 'valid' ? [] : [summaryOf(result), ...paragraphsOf(result)];
}

function paragraphsOf(result: TransactionsResult): readonly string[] {
  const { found } = result;
  const sorted = [...found.filter((it) => it.isRuledOut), ...found.filter((it) => !it.isRuledOut)];
  const shown = firstOfEach(sorted).slice(0, maxAnomalies);
  return shown.map((it) => describeAnomaly(result, it));
}

function summaryOf({ verdict, models, figures, counts }: TransactionsResult): string {
  const { ok, fail, info, infoSeen } = figures;
  const requested = models.join(', ');
  const count = `${ok} transaction${ok === 1 ? '' : 's'}`;
  const more = info === 0 ? '' : `, ${info} indeterminate (${infoSeen} known to have committed)`;
  const all = `${count}${more}${fail === 0 ? '' : `, ${fail} that failed`}`;
  switch (verdict) {
    case 'valid':
      return `No anomaly that ${requested} rules out: ${all}.`;
    case 'unknown':
      return `Unknown whether ${requested}: the dependency graph is too large to search. ${all}.`;
    case 'invalid': {
      const names = Object.entries(counts).map(([name, count]) => `${name} (${count})`);
      return `Not ${requested}: ${all}. Found: ${names.join(', ')}.`;
    }
  }
}

/** Keeps the first anomaly of each type. */
function firstOfEach(found: readonly FoundAnomaly[]): readonly FoundAnomaly[] {
  const names = new Set<AnomalyName>();
  return found.filter(({ anomaly: { name } }) => {
    const isFirst = !names.has(name);
    names.add(name);
    return isFirst;
  });
}

/** Formats an anomaly: its name and meaning, the models that forbid it, and the transactions involved. */
export function describeAnomaly(
  result: Pick<TransactionsResult, 'kind' | 'transactions'>,
  { anomaly, isRuledOut }: FoundAnomaly,
): string {
  const { name, transactions } = anomaly;
  const heading = `${name}: ${meaningOf[name]}.`;
  const rules = `  Ruled out by ${describeForbiddingModels(name)}${isRuledOut ? '.' : '; allowed here.'}`;
  const numbers = new Map(transactions.map((it, position) => [it, `T${position + 1}`]));
  const names: TransactionLabeler = (it) => {
    const { process, invoked } = result.transactions[it] ?? {};
    return numbers.get(it) ?? `a transaction of process ${process} (line ${invoked?.line})`;
  };
  const width = `T${transactions.length}`.length;
  const shownOnes = transactions.slice(0, maxTransactions);
  const bars = hasRealTime(anomaly)
    ? timelinesOf(shownOnes.map((it) => result.transactions[it]))
    : [];
  const listed = shownOnes.map((it, position) => {
    const transaction = result.transactions[it];
    const shown = transaction === undefined ? '' : showTransaction(result.kind, transaction);
    const bar = bars[position];
    return `  ${names(it).padEnd(width)}  ${bar === undefined ? '' : `${bar}  `}${shown}`;
  });
  const more = transactions.length - listed.length;
  if (more > 0) listed.push(`  and ${more} more`);
  return [heading, rules, ...listed, ...reasonsOf(result.kind, anomaly, names)].join('\n');
}

/** Lists the models that forbid an anomaly, for example `repeatable-read, snapshot-isolation, and all stronger`. */
function describeForbiddingModels(name: AnomalyName): string {
  const weakest = weakestModelsForbidding(name);
  return `${weakest.join(', ')}${weakest.length < modelsForbidding(name).length ? ', and all stronger' : ''}`;
}

/** Whether the anomaly has a real-time edge, in which case the report draws timelines. */
function hasRealTime(anomaly: Anomaly): boolean {
  if (anomaly.kind !== 'cycle') return false;
  const { decided = [] } = anomaly;
  return [anomaly, ...decided].some((it) => it.steps.includes(undefined));
}

/** Maps a transaction's index in the history to its label in the report. */
type TransactionLabeler = (transaction: number) => string;

function reasonsOf(kind: Kind, anomaly: Anomaly, names: TransactionLabeler): readonly string[] {
  switch (anomaly.kind) {
    case 'plain':
      return [`  ${anomaly.problem}.`];
    case 'cycle':
      return cycleReasons(kind, anomaly, names);
    case 'versions':
      return versionReasons(anomaly, names);
  }
}

type Kind = TransactionsResult['kind'];

/** Formats one line per edge: `T1 ─rw→ T2  T1 read 3 …`. */
function cycleReasons(
  kind: Kind,
  { transactions, steps, isShortest, decided = [] }: CycleAnomaly,
  names: TransactionLabeler,
): readonly string[] {
  const note = isShortest ? [] : ['  (The search hit its limit, so a shorter cycle may exist.)'];
  return [
    '  The dependencies form a cycle:',
    ...cycleLines(kind, { transactions, steps }, names),
    ...note,
    ...decided.flatMap(({ key, before, after, ...other }) => [
      `  ${showText(before)} came before ${showText(after)} in key ${key}: the other order would make a cycle, too:`,
      ...cycleLines(kind, other, names),
    ]),
  ];
}

function cycleLines(
  kind: Kind,
  { transactions, steps }: Pick<CycleAnomaly, 'transactions' | 'steps'>,
  names: TransactionLabeler,
): readonly string[] {
  const name = (position: number): string => names(transactions[position] ?? -1);
  return steps.map((reason, position) => {
    const from = name(position);
    const to = name((position + 1) % steps.length);
    const why =
      reason === undefined
        ? `${from} ended before ${to} began`
        : describeReason(kind, reason, from, to, names);
    return `  ${from} ─${reason?.kind ?? 'rt'}→ ${to}   ${why}`;
  });
}

function describeReason(
  kind: Kind,
  reason: Reason,
  from: string,
  to: string,
  names: TransactionLabeler,
): string {
  const { key, order } = reason;
  const before = showVersion(reason.before);
  const after = showVersion(reason.after);
  if (kind === 'list-append') {
    switch (reason.kind) {
      case 'ww':
        return `${from} appended ${before} to key ${key}, and ${to} appended ${after} after it`;
      case 'wr':
        return `${from} appended ${after} to key ${key}, which ${to} saw`;
      case 'rw':
        return `${to} appended ${after} to key ${key}, which ${from} did not see`;
    }
  }
  const because = order === undefined ? '' : `: ${describeOrder({ before, after }, order, names)}`;
  switch (reason.kind) {
    case 'ww':
      return `${from} wrote ${before} to key ${key}, and ${to} wrote ${after} later${because}`;
    case 'wr':
      return `${from} wrote ${after} to key ${key}, which ${to} read`;
    case 'rw':
      return `${from} read ${before} of key ${key}, so the read came before ${to} wrote ${after}${because}`;
  }
}

/** Two versions, formatted for display. */
interface VersionPairText {
  readonly before: string;
  readonly after: string;
}

/** Returns a clause that explains why one version precedes the other. */
function describeOrder(
  step: VersionPairText,
  reason: VersionReason,
  names: TransactionLabeler,
): string {
  switch (reason.kind) {
    case 'initial':
      return 'every key is initially empty';
    case 'written-after-read':
      return `${names(reason.by)} read ${step.before} and then wrote ${step.after}`;
    case 'nothing-between':
      return `${names(reason.by)} read the previous version and wrote ${step.before}, with no write in between`;
    case 'read-from':
    case 'real-time':
      return describePrecedence(step, reason, names);
  }
}

function describePrecedence(
  { before, after }: VersionPairText,
  reason: Extract<VersionReason, { readonly earlier: number }>,
  names: TransactionLabeler,
): string {
  const { earlier, later, hasEarlierWritten, hasLaterRead } = reason;
  const earlierVerb = hasEarlierWritten ? 'wrote' : 'read';
  const laterVerb = hasLaterRead ? 'read' : 'wrote';
  const first = `${names(earlier)}, which ${earlierVerb} ${before},`;
  return reason.kind === 'real-time'
    ? `${first} ended before ${names(later)}, which ${laterVerb} ${after}, began`
    : `${names(later)} read from ${first} and itself ${laterVerb} ${after}`;
}

function versionReasons(
  { key, steps }: VersionCycle,
  names: TransactionLabeler,
): readonly string[] {
  const line = ({ reason, ...versions }: VersionStep): string => {
    const before = showVersion(versions.before);
    const after = showVersion(versions.after);
    return `  ${before} → ${after}   ${describeOrder({ before, after }, reason, names)}`;
  };
  return [`  The versions of key ${key} form a cycle:`].concat(steps.map(line));
}

/** Formats a transaction, for example `read 5 [1 2], append 6 1   process 3, lines 12–14, 1.234–1.250 s`. */
function showTransaction(kind: Kind, transaction: AnyTransaction): string {
  const { process, outcome, operations, invoked, completed } = transaction;
  const shown = operations.slice(0, maxOperations).map((it) => showOperation(kind, it));
  const more = operations.length - shown.length;
  if (more > 0) shown.push(`and ${more} more`);
  const suffix = outcome === 'ok' ? '' : ` (${outcome})`;
  const end = outcome === 'ok' ? completed : undefined;
  const lines = `lines ${invoked.line}–${end?.line ?? ''}`;
  const times =
    invoked.timeNs === undefined ? '' : `, ${seconds(invoked.timeNs)}–${seconds(end?.timeNs)} s`;
  return `${shown.join(', ')}${suffix}   ${describeProcess(process)}, ${lines}${times}`;
}

function showOperation(kindOfHistory: Kind, operation: MicroOperation<unknown>): string {
  const { kind, key, value } = operation;
  if (kind === 'write') {
    return `${kindOfHistory === 'list-append' ? 'append' : 'write'} ${key} ${showText(value)}`;
  }
  if (value === undefined) return `read ${key} ?`;
  return `read ${key} ${Array.isArray(value) ? showList(value) : showVersion(value as string | null)}`;
}

function seconds(timeNs: number | undefined): string {
  return timeNs === undefined ? '' : (timeNs / 1e9).toFixed(3);
}

/** The number of columns between events. Timelines show order, not duration. */
const step = 3;

/** Draws one timeline per transaction, padded to equal width: `├──────┤`, or `├─────╌` for an unknown outcome. */
function timelinesOf(transactions: readonly (AnyTransaction | undefined)[]): readonly string[] {
  const moments = transactions.flatMap((it) => {
    if (it === undefined) return [];
    const end = endOf(it);
    return end === Number.POSITIVE_INFINITY ? [it.invoked.rank] : [it.invoked.rank, end];
  });
  const order = [...new Set(moments)].sort((a, b) => a - b);
  const column = (rank: number): number => order.indexOf(rank) * step;
  const width = order.length * step;
  return transactions.map((it) => {
    if (it === undefined) return ' '.repeat(width);
    const begin = column(it.invoked.rank);
    const end = endOf(it);
    const isOpen = end === Number.POSITIVE_INFINITY;
    const last = isOpen ? width - 1 : column(end);
    const bar = `├${'─'.repeat(Math.max(0, last - begin - 1))}${isOpen ? '╌' : '┤'}`;
    return `${' '.repeat(begin)}${bar}`.padEnd(width);
  });
}
