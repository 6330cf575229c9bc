/** Runs in a build: a test reporter that prints the first failed test as "failed: file: name", and exits. */

import type { TestEvent } from 'node:test/reporters';

export default async function* firstFailure(
  events: AsyncIterable<TestEvent>,
): AsyncGenerator<string> {
  for await (const event of events) {
    if (event.type !== 'test:fail' || event.data.nesting > 0) continue;
    const { file = '', name } = event.data;
    yield `\nfailed: ${file.replace(/^.*\/build-\d+\/test\/|\.ts$/g, '')}: ${name}\n`;
    process.exit(1);
  }
}
