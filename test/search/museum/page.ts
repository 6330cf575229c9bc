/** Generates test/search/museum/README.md. */

import { wellKnownCount } from './bugs/index.ts';
import {
  type Detector,
  isCoreFile,
  isFileStoreFile,
  isIdentityFile,
  isServerFile,
} from './detector.ts';
import { type Finding, type Findings, isCaught, seedsOf } from './record.ts';
import type { SeededBug } from './seeded-bug.ts';

const seedBudgets = [200, 1_000, 20_000];

const head = `# Mutation tests

<!-- Written by \`make museum\` from test/search/museum. Do not edit. -->

Each *seeded bug* is a bug that a Raft implementation had, or could easily have. It changes one place in
this project's source, and some test must detect it, so the results measure how good the tests are.
\`make deep\` runs the tests that are known to detect each bug. \`make museum\` runs every kind of test,
called a *detector*, on every bug, which takes hours. To run it in parts, select bugs with
\`ARGS='--exhibits 3,36'\`, or detectors with \`--nets\`.
`;

const howToAdd = `## Add a seeded bug

1. Add the bug to a file in \`test/search/museum/bugs\`: a number, a one-sentence description, the current source code without its
   comments, and its replacement. Choose the subtlest change: the bug should have no effect in a cluster without faults.
2. Set \`caughtBy\` to a test that detects the bug directly: a scenario (\`reads/reads-share-one-heartbeat-round\`), a test
   (\`raft/reads.test: its name\`), or, for the file store, \`crash\`, \`kill\`, \`rot\` or \`cut\` of
   \`test/persistence/file-store-cases.ts\`. Write one if there is none.
3. \`make museum ARGS='--exhibits 51'\` runs all detectors on bug 51, and updates this page and \`record.json\`. With \`--quick\`,
   it runs only that test. Then run \`make guide\`.

If \`make test\` reports that a seeded bug no longer matches the source, update the code that the bug quotes.

A detector, in \`test/search/museum/detectors\`, takes a build directory, and returns the check that found the bug and the number
of seeds needed. It must find nothing in an unmodified build.
`;

export function renderPage(
  seededBugs: readonly SeededBug[],
  detectors: readonly Detector[],
  findings: Findings,
): string {
  const wellKnown = seededBugs.filter(({ number }) => number <= wellKnownCount);
  const others = seededBugs.filter(({ number }) => number > wellKnownCount);
  const table = (bugs: readonly SeededBug[]): string => {
    const applicable = detectors.filter((detector) =>
      bugs.some((bug) => detector.reaches(bug.file)),
    );
    return [
      `| | seeded bug | ${applicable.map(({ name }) => name).join(' | ')} |`,
      `|---|---|${applicable.map(() => '---|').join('')}`,
      ...bugs.map((bug) => row(bug, applicable, findings[bug.number] ?? {})),
    ].join('\n');
  };
  return [
    head,
    `The detectors:\n\n${detectors.map(({ name, description }) => `- *${name}*: ${description}`).join('\n')}\n`,
    `${summary(wellKnown, detectors, findings)}\n`,
    `## Well-known bugs\n\n${table(wellKnown)}\n`,
    `## Other bugs in the core\n\n${table(others.filter(({ file }) => isCoreFile(file)))}\n`,
    `## The file store\n\n${table(others.filter(({ file }) => isFileStoreFile(file)))}\n`,
    `## The networked store\n\n${table(others.filter(({ file }) => isServerFile(file)))}\n`,
    `## Identity\n\n${table(others.filter(({ file }) => isIdentityFile(file)))}\n`,
    `## Causes and consequences\n\n${seededBugs.map(describeBug).join('\n')}\n`,
    howToAdd,
  ].join('\n');
}

function summary(
  wellKnown: readonly SeededBug[],
  detectors: readonly Detector[],
  findings: Findings,
): string {
  const count = (matches: (found: { readonly [detector: string]: Finding }) => boolean): number =>
    wellKnown.filter(({ number }) => matches(findings[number] ?? {})).length;
  const caught = count((found) => detectors.some(({ name }) => isCaught(found[name])));
  const tried = wellKnown.flatMap(({ number }) =>
    Object.values(findings[number] ?? {}).map(seedsOf),
  );
  const budgets = seedBudgets.filter((seeds) => seeds <= Math.max(...tried));
  const bySeedBudget = budgets.map((seeds) => {
    const within = count((found) =>
      detectors.some(({ name }) => {
        const finding = found[name];
        return isCaught(finding) && (finding.seeds ?? seeds + 1) <= seeds;
      }),
    );
    return `${within} within ${seeds.toLocaleString('en')} seeds`;
  });
  const applicable = detectors.filter((detector) =>
    wellKnown.some((bug) => detector.reaches(bug.file)),
  );
  const names = applicable
    .filter(({ seeds }) => seeds !== undefined)
    .map(({ name }) => `*${name}*`);
  const each = applicable
    .filter(({ seeds }) => seeds === undefined)
    .map(({ name }) => `*${name}* catches ${count((found) => isCaught(found[name]))}`);
  return (
    `Of ${wellKnownCount} well-known bugs, ${wellKnown.length} are seeded, and ${caught} of these ` +
    `are caught: ${each.join(', ')}; ${names.join(', ')}: ${bySeedBudget.join(', ')}.`
  );
}

function row(
  bug: SeededBug,
  detectors: readonly Detector[],
  found: { readonly [detector: string]: Finding },
): string {
  const { number, title } = bug;
  const cells = detectors.map((detector) =>
    detector.reaches(bug.file) ? cell(detector.name, found[detector.name]) : '',
  );
  return `| ${number} | ${title} | ${cells.join(' | ')} |`;
}

function cell(detector: string, finding: Finding | undefined): string {
  if (finding === undefined) return 'not run';
  if (!isCaught(finding)) {
    return finding.missedIn === null
      ? '–'
      : `missed in ${finding.missedIn.toLocaleString('en')} seeds`;
  }
  if (detector === 'rules' && finding.by.includes('/')) {
    return `[${finding.by}](../../scenarios/${finding.by}.txt)`;
  }
  return finding.by;
}

/** Renders a bug as a list item with its file, its note and its public report. */
function describeBug({ number, title, note, seen, file }: SeededBug): string {
  const text = `- ${number}, ${title} (\`${file}\`): ${note}`;
  return seen === undefined ? text : `${text} Seen: [${shortened(seen)}](${seen})`;
}

/** Shortens "https://github.com/logcabin/logcabin/issues/44" to "logcabin/logcabin 44". */
function shortened(address: string): string {
  const [, repository, number] = /github\.com\/([^/]+\/[^/]+)\/\w+\/(\d+)/.exec(address) ?? [];
  return repository === undefined ? new URL(address).hostname : `${repository} ${number}`;
}
