/** Describes a verdict as text for a terminal. */

import { describeProcess } from '../../model/workload/manual-process.ts';
import type { CheckResult, Counterexample, KeyResult, Placement } from './check.ts';
import type { Contents, Moment, Operation, Value } from './history.ts';

/** The maximum numbers of keys, operations and values to print. The rest are only counted. */
const maxKeys = 3;
const maxOperations = 12;
const maxValues = 12;

/** Values longer than this many characters are truncated in reports. */
const maxValueCharacters = 40;

/** Formats a verdict and its explanation. Line length and count are bounded, and there is no trailing newline. */
export function describeResult(result: CheckResult): string {
  const paragraphs = [[summaryOf(result)]];
  for (const verdict of ['invalid', 'unknown'] as const) {
    const keys = result.keys.filter((it) => it.verdict === verdict);
    for (const key of keys.slice(0, maxKeys)) paragraphs.push(...describeKey(key));
    const more = keys.length - maxKeys;
    if (more > 0)
      paragraphs.push([`${plural(more, 'more key')} ${more === 1 ? 'is' : 'are'} ${verdict}.`]);
  }
  return paragraphs.map((lines) => lines.join('\n')).join('\n\n');
}

function summaryOf({ verdict, strict, keys, operations }: CheckResult): string {
  const count = operations.ok + operations.fail + operations.info + operations.open;
  const affected = keys.filter((it) => it.verdict === verdict).length;
  const keysText = plural(keys.length, 'key');
  const operationsText = `${plural(count, 'operation')}${strict ? '' : ', ignoring the errors of failed ones'}`;
  switch (verdict) {
    case 'valid':
      return `Linearizable: ${keysText}, ${operationsText}.`;
    case 'invalid':
      return `Not linearizable: ${affected} of ${keysText}, ${operationsText}.`;
    case 'unknown':
      return `Unknown: gave up on ${affected} of ${keysText}, ${operationsText}.`;
  }
}

type Paragraph = string[];

function describeKey(result: KeyResult): readonly Paragraph[] {
  const { key } = result.history;
  const name = key === undefined ? 'The register' : `Key ${showValue(key)}`;
  switch (result.verdict) {
    case 'valid':
      return [[`${name} is linearizable.`]];
    case 'unknown': {
      const effort = plural(result.configurations, 'configuration');
      return [
        [`${name}: gave up after ${effort}, at the completion of`],
        table([rowOf(result.stoppedAt)]),
      ];
    }
    case 'invalid':
      return [
        [`${name} is not linearizable. This is impossible:`],
        ...describeCounterexample(result.counterexample),
      ];
  }
}

function describeCounterexample(counterexample: Counterexample): readonly Paragraph[] {
  const { operation, ordering, possible, concurrent, refused } = counterexample;
  const paragraphs = [table([rowOf(operation)]), [whyNot(operation, possible)]];
  if (refused.length > 0) {
    paragraphs.push(
      ['Failed operations that would have written that value:'],
      formatLatest(refused),
    );
  }
  if (ordering.length > 0) {
    const shown = ordering.slice(-maxOperations);
    const part =
      shown.length < ordering.length ? ` (the last ${shown.length} of ${ordering.length})` : '';
    paragraphs.push(
      [
        'The operations that completed before it are linearizable. One valid order, with the value',
        `after each operation${part}:`,
      ],
      table(shown.map(rowOfPlacement)),
    );
  }
  if (concurrent.length > 0) paragraphs.push(['Concurrent with it:'], formatLatest(concurrent));
  return paragraphs;
}

/**
 * Formats the most recent operations of a list as a table. Older operations are rarely relevant, and are only counted.
 */
function formatLatest(operations: readonly Operation[]): Paragraph {
  const shown = table(operations.slice(-maxOperations).map(rowOf));
  const more = operations.length - shown.length;
  return more > 0 ? [...shown, `  and ${more} invoked before these`] : shown;
}

/** Returns a sentence that contrasts what an operation observed with the values that the register could have held. */
export function whyNot(operation: Operation, possible: readonly Contents[]): string {
  return `${describeObservation(operation)}; when it completed, the register can only have held ${showAlternatives(possible)}.`;
}

/** Formats values as `1 or 2`. Of a long list, the rest is only counted. */
export function showAlternatives(possible: readonly Contents[]): string {
  const shown = possible.slice(0, maxValues).map(showContents);
  const more = possible.length - shown.length;
  return more > 0 ? `${shown.join(', ')} or ${plural(more, 'other value')}` : shown.join(' or ');
}

function describeObservation(operation: Operation): string {
  if (operation.f === 'read') {
    return operation.outcome === 'ok'
      ? `It returned ${showValue(operation.value)}`
      : 'It found nothing';
  }
  if (operation.outcome === 'ok') {
    return operation.f === 'cas' ? `It found ${showValue(operation.from)}` : 'It happened';
  }
  if (operation.observation === 'key-does-not-exist') return 'It found nothing';
  return 'It found a value other than the one it expected';
}

type Row = readonly string[];

function rowOf(operation: Operation): Row {
  const { process, invoked, completed } = operation;
  return [
    describeProcess(process),
    showOperation(operation),
    showPositions(invoked, completed),
    showTimes(invoked, completed),
  ];
}

function rowOfPlacement({ operation, leaves }: Placement): Row {
  return [...rowOf(operation), `→ ${showContents(leaves)}`];
}

/** Formats an operation, for example `read 3`, `write 1 (info)` or `cas 1 to 2 (fail)`. */
export function showOperation(operation: Operation): string {
  const { f, outcome, observation } = operation;
  const suffix = outcome === 'ok' ? '' : ` (${observation ?? outcome})`;
  switch (f) {
    case 'read':
      return `read${outcome === 'ok' ? ` ${showValue(operation.value)}` : ''}${suffix}`;
    case 'write':
      return `write ${showValue(operation.value)}${suffix}`;
    case 'cas':
      return `cas ${showValue(operation.from)} to ${showValue(operation.to)}${suffix}`;
  }
}

function showPositions(from: Moment, to: Moment | undefined): string {
  if (from.index === undefined) return `lines ${from.line}–${to?.line ?? ''}`;
  return `index ${from.index}–${to?.index ?? ''}`;
}

function showTimes({ timeNs }: Moment, to: Moment | undefined): string {
  if (timeNs === undefined) return '';
  const end = to?.timeNs === undefined ? '' : `${seconds(to.timeNs)} `;
  return `${seconds(timeNs)}–${end}s`;
}

function seconds(timeNs: number): string {
  return (timeNs / 1e9).toFixed(3);
}

/** Formats a register's value, truncated if it is long. Returns `nothing` for an absent key. */
export function showContents(contents: Contents): string {
  return contents.kind === 'absent' ? 'nothing' : showValue(contents.value);
}

/** Formats a value, and truncates it if it is long. */
export function showValue(value: Value): string {
  const text = value ?? 'null';
  if (text.length <= maxValueCharacters) return text;
  return `${text.slice(0, maxValueCharacters - 1)}…`;
}

function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats rows as an indented table. */
function table(rows: readonly Row[]): Paragraph {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, cell] of row.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, cell.length);
    }
  }
  return rows.map((row) => {
    const cells = row.map((cell, column) => cell.padEnd(widths[column] ?? 0));
    return `  ${cells.join('  ')}`.trimEnd();
  });
}
