/**
 * Prints Node.js's test report, followed by the skip reasons and the names of failed tests. This summary comes last, so
 * that it survives when only the tail of a log is kept.
 */

import { relative } from 'node:path';
import { Readable } from 'node:stream';
import { spec, type TestEvent } from 'node:test/reporters';

/** Sets the exit code if a test fails. A skipped test counts as failed, unless `maySkip` allows its reason. */
export async function* report(
  events: AsyncIterable<TestEvent>,
  maySkip: (reason: string) => boolean,
): AsyncGenerator<string, void> {
  const failures: string[] = [];
  const skips = new Map<string, number>();
  function recordSkip(name: string, reason: string): void {
    if (maySkip(reason)) skips.set(reason, (skips.get(reason) ?? 0) + 1);
    else failures.push(`  ${name}: must not be skipped, but ${reason}`);
  }
  async function* recordEvents(): AsyncGenerator<TestEvent> {
    for await (const event of events) {
      if (event.type === 'test:fail') failures.push(...failureLines(event.data));
      if (event.type === 'test:pass' && event.data.skip) {
        const { name, skip } = event.data;
        recordSkip(name, skip === true ? 'it does not apply here' : skip);
      }
      yield event;
    }
  }
  yield* Readable.from(recordEvents()).pipe(new spec());
  for (const [reason, count] of skips) yield `${count} skipped: ${reason}\n`;
  if (failures.length === 0) return;
  process.exitCode = 1;
  yield `\n${failures.length} failed:\n${failures.join('\n')}\n`;
}

/** The summary line for a failed test. There is none if it failed only because of a subtest. */
function failureLines({
  file,
  line,
  name,
  details,
}: Extract<TestEvent, { type: 'test:fail' }>['data']) {
  const { failureType } = details.error as Error & { readonly failureType?: string };
  if (failureType === 'subtestsFailed') return [];
  return [`  ${relative('', file ?? '')}:${line ?? 1}: ${name}`];
}
