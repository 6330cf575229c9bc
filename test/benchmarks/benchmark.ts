/**
 * The interface of the benchmarks of `make bench`: each measures one thing, and reports it as
 * Markdown.
 */

import type { ChildProcess } from 'node:child_process';

export interface Benchmark {
  /** The benchmark's name on the command line. */
  readonly name: string;
  /** The heading of its results, and of its section in docs/benchmarks.md if it has one. */
  readonly title: string;
  /** Describes a required program that is not installed, or returns null. A full run skips such a benchmark. */
  missingDependency?(): string | null;
  /**
   * Runs the benchmark together with its bound, baseline or peer, and returns the section's text. Progress and details
   * go to `print`.
   */
  measure(print: (line: string) => void): Promise<string | Report>;
}

/** The result of a benchmark that also has a table in README.md. */
export interface Report {
  /** The text of its section in docs/benchmarks.md. */
  readonly text: string;
  /** The text between its markers in README.md. */
  readonly readme: string;
}

/**
 * Resolves to the first IPC message of a child process.
 *
 * @throws Error if the child exits without sending one
 */
export function firstMessageOf<Message>(child: ChildProcess, what: string): Promise<Message> {
  return new Promise((resolve, reject) => {
    child.on('message', (message) => resolve(message as Message));
    child.on('error', reject);
    child.on('close', (status) => reject(new Error(`${what} exited with status ${status}`)));
  });
}

/** @throws Error if the environment variable is not a positive number */
export function setting(name: string, defaultValue: number): number {
  const value = Number(process.env[name] || defaultValue);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Error(`${name} must be a positive number, not ${process.env[name]}`);
}

/** @throws Error if `values` is empty */
export function median(values: readonly number[]): number {
  if (values.length === 0) throw new Error('cannot take the median of no samples');
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  const [low = 0, high = low] = sorted.slice((sorted.length - 1) >> 1, middle + 1);
  return (low + high) / 2;
}

/** Formats a Markdown table. The first row is the header. */
export function table(rows: readonly (readonly (string | number)[])[]): string {
  const [head = [], ...body] = rows.map((row) => `| ${row.join(' | ')} |`);
  const rule = `|${'---|'.repeat(rows[0]?.length ?? 0)}`;
  return [head, rule, ...body].join('\n');
}

/**
 * Prints a whole table, and returns the columns with the given titles as a table for the page.
 *
 * @throws Error when the first row lacks one of the titles
 */
export function summaryTable(
  rows: readonly (readonly (string | number)[])[],
  titles: readonly string[],
  print: (line: string) => void,
): string {
  print(table(rows));
  const columns = titles.map((title) => {
    const column = rows[0]?.indexOf(title) ?? -1;
    if (column === -1) throw new Error(`the table has no column "${title}"`);
    return column;
  });
  return table(rows.map((row) => columns.map((column) => row[column] ?? '')));
}

/** Formats a number with thousands separators and `digits` decimal places. */
export function formatNumber(value: number, digits = 0): string {
  return value.toLocaleString('en-US', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** Formats the range of the values as "min to max", or as one number if both are equal. */
export function formatRange(values: readonly number[], digits = 0): string {
  const ends = [Math.min(...values), Math.max(...values)].map((value) =>
    formatNumber(value, digits),
  );
  return [...new Set(ends)].join(' to ');
}
