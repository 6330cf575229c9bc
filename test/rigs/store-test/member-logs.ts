/** The log files of the members under test. The test appends markers that delimit when errors are expected. */

import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The markers that the test and limited-disk.ts write into a log. */
export const logMarkers = {
  corrupted: 'test: corrupted file:',
  repaired: 'test: the corruption is repaired',
  noSpace: 'test: a write failed with ENOSPC',
} as const;

export class MemberLogs {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(name: string): string {
    return join(this.#directory, `${name}.log`);
  }

  /** Returns the byte offset of the end of the log. */
  endOf(name: string): number {
    return statSync(this.pathOf(name), { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Returns the lines of a member's log, from byte offset `start` on. */
  linesOf(name: string, start = 0): readonly string[] {
    const file = this.pathOf(name);
    const text = existsSync(file) ? readFileSync(file).toString('utf8', start).trimEnd() : '';
    return text === '' ? [] : text.split('\n');
  }

  add(name: string, line: string): void {
    appendFileSync(this.pathOf(name), `${line}\n`);
  }
}

/** Whether a log line reports corruption of the member's own files or keys. */
export const reportsCorruption = (line: string): boolean =>
  /"msg":"this member is damaged|"(cause|reason)":"[^"]* is damaged: /.test(line);

/** Checks a member's log. The member must not report corruption that was not injected, or fill its own disk. */
export function checkMemberLog(name: string, lines: readonly string[]): string[] {
  let isCorrupted = false;
  const files = new Set<string>();
  const falseAlarm = lines.findIndex((line) => {
    if (line.startsWith(logMarkers.corrupted)) {
      isCorrupted = true;
      files.add(line.slice(logMarkers.corrupted.length + 1));
    } else if (line === logMarkers.repaired) isCorrupted = false;
    if (isCorrupted || !reportsCorruption(line)) return false;
    // Allow a late message about rewriting a file that the test corrupted, because the scrubber may log a repair some
    // time after it happened.
    return (
      !line.includes('is written again') || ![...files].some((file) => line.includes(`/${file} `))
    );
  });
  const full = lines.findIndex((line) => line.startsWith(logMarkers.noSpace));
  const describe = (at: number, what: string): string[] =>
    at < 0 ? [] : [`${name} ${what}: line ${at + 1} of ${name}.log is ${lines[at]}`];
  return [
    ...describe(falseAlarm, 'reported corruption that was not injected'),
    ...describe(full, 'has filled its own disk'),
  ];
}
