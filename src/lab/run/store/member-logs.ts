/** The logs of the members under test. The test adds lines of its own, which say what a member may report. */

import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The markers that the test and limited-disk.ts write into a log. */
export const marks = {
  damaged: 'test: this file is damaged:',
  whole: 'test: the damage is gone',
  noSpace: 'test: a write finds no space',
} as const;

export class MemberLogs {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(name: string): string {
    return join(this.#directory, `${name}.log`);
  }

  /** Where the next line will begin, in bytes. */
  endOf(name: string): number {
    return statSync(this.pathOf(name), { throwIfNoEntry: false })?.size ?? 0;
  }

  /** @param start in bytes */
  linesOf(name: string, start = 0): readonly string[] {
    const file = this.pathOf(name);
    const text = existsSync(file) ? readFileSync(file).toString('utf8', start).trimEnd() : '';
    return text === '' ? [] : text.split('\n');
  }

  add(name: string, line: string): void {
    appendFileSync(this.pathOf(name), `${line}\n`);
  }
}

/** Whether a log line reports damage to the member's own files or keys. */
export const tellsDamage = (line: string): boolean =>
  /"msg":"this member is damaged|"(cause|reason)":"[^"]* is damaged: /.test(line);

/** Checks a member's log. The member must not report damage without a cause, or fill its disk with its own work. */
export function judgeLog(name: string, lines: readonly string[]): string[] {
  let isDamaged = false;
  const files = new Set<string>();
  const falseAlarm = lines.findIndex((line) => {
    if (line.startsWith(marks.damaged)) {
      isDamaged = true;
      files.add(line.slice(marks.damaged.length + 1));
    } else if (line === marks.whole) isDamaged = false;
    if (isDamaged || !tellsDamage(line)) return false;
    // The scrub may report a repair some time after it was made.
    return (
      !line.includes('is written again') || ![...files].some((file) => line.includes(`/${file} `))
    );
  });
  const full = lines.findIndex((line) => line.startsWith(marks.noSpace));
  const say = (at: number, what: string): string[] =>
    at < 0 ? [] : [`${name} ${what}: see line ${at + 1} of ${name}.log`];
  return [
    ...say(falseAlarm, 'calls itself damaged, and was not'),
    ...say(full, 'has filled its own disk'),
  ];
}
