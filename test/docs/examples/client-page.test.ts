/** The code in docs/store/client.md compiles. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hangMs } from '../../support/process.ts';
import { codeOf, compile } from './page-code.ts';

/** Declarations that the page's snippets assume. */
const context = `import { readFileSync } from 'node:fs';
import type { Hold } from 'raftwright/client';
declare const lock: Hold;
declare const password: string;
declare const value: string;
declare function apply(config: ReadonlyMap<string, string>): void;
declare function report(signal: AbortSignal): Promise<void>;
`;

test('the code in docs/store/client.md compiles with strict options', {
  timeout: hangMs,
}, async () => {
  const [first = '', ...others] = codeOf('client');
  assert.ok(others.length > 4);
  await compile('client', [context, first, ...others.map((code) => `{\n${code}}\n`)].join('\n'));
});
