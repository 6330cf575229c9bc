/** Tests `raftwright scenario` with scripts in the formats that users paste. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { scenarioCommand } from '../../../src/lab/cli/scenario-command.ts';
import { runInProcess } from '../../cli/run-in-process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-scenario-'));
after(() => rmSync(scratch, { recursive: true }));

function runScenario(script: string | Buffer): ReturnType<typeof runInProcess> {
  const path = join(scratch, 'script.txt');
  writeFileSync(path, script);
  return runInProcess(scenarioCommand, path);
}

const script = (leader: string): string => `# who leads
cluster n1 n2 n3

elect n1
expect leaders ${leader}
`;

const indented = (text: string, by: string): string => text.replaceAll(/^(?=.)/gm, by);

const formats: readonly (readonly [how: string, of: (text: string) => string | Buffer])[] = [
  ['unchanged', (text) => text],
  ['indented by four spaces', (text) => indented(text, '    ')],
  ['indented by a tab', (text) => indented(text, '\t')],
  ['with CRLF line endings', (text) => text.replaceAll('\n', '\r\n')],
  ['with a byte order mark', (text) => `\uFEFF${text}`],
  ['with trailing comments', (text) => text.replaceAll(/(n\d)$/gm, '$1  # so it is')],
  ['with commas between names', (text) => text.replace('n1 n2 n3', 'n1, n2, n3')],
  ['with commas but no spaces', (text) => text.replace('n1 n2 n3', 'n1,n2,n3')],
  ['as a Markdown code block', (text) => `\`\`\`text\n${text}\`\`\`\n`],
  [
    'with its trace',
    (text) => runScenario(text).output.replace(/^\S.*:\d+: expect.*\n {2}but.*$/m, ''),
  ],
];

test('scenario runs a script regardless of encoding, line endings and indentation', () => {
  for (const [how, of] of formats) {
    const right = runScenario(of(script('n1')));
    assert.equal(right.status, 0, `${how}: ${right.output}`);
    assert.match(right.output, /n1 is leader of term 1/, how);
    const wrong = runScenario(of(script('n2')));
    assert.equal(wrong.status, 1, `${how}: ${wrong.output}`);
    assert.match(wrong.output, /script\.txt:\d+: .*expect leaders n2.*\n {2}but .*n1/, how);
  }
});

test('scenario rejects a script with indented commands or no commands', () => {
  const cases: readonly (readonly [script: string, pattern: RegExp])[] = [
    ['', /the script has no command/],
    ['# only words\n\n', /the script has no command/],
    [
      'cluster n1 n2 n3\n    elect n1\n    expect leaders n2\n',
      /txt:2: elect n1\n {2}this command is indented/,
    ],
    [
      'cluster n1\nelect n1\n  expect leaders n2\n',
      /txt:3: expect leaders n2\n {2}this command is indented/,
    ],
  ];
  for (const [text, pattern] of cases) {
    const { status, output } = runScenario(text);
    assert.equal(status, 254, output);
    assert.match(output, pattern);
  }
});

test("scenario fails if the nodes' states conflict, even if the script forged their logs", () => {
  const logs = 'cluster n1 n2 n3\nlog n1 1:a\nlog n2 1:b\nlog n3 1:b\nelect n1 by n3\ntick\n';
  const { status, output } = runScenario(logs);
  assert.equal(status, 1, output);
  assert.match(
    output,
    /elect n1 by n3\n.* {2}UNSAFE: n3 commits 1@1:b where 1@1:a is committed\n/s,
  );
  assert.match(output, /script\.txt:5: broken: n3 commits/);
});
