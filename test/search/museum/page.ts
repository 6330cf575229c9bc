/** Generates test/search/museum/README.md. */

import type { Exhibit } from './exhibit.ts';
import { listedCount } from './exhibits/index.ts';
import { isOfCore, isOfFileStore, isOfIdentity, isOfServer, type Net, reaches } from './net.ts';
import { type Finding, type Findings, isCaught, seedsOf } from './record.ts';

const seedBudgets = [200, 1_000, 20_000];

const head = `# Mutation tests

<!-- Written by \`make museum\` from test/search/museum. Do not edit. -->

Each *seeded bug* is a bug that a Raft implementation had, or could easily have. It changes one place in
this project's source, and some test must detect it, so the results measure how good the tests are.
\`make deep\` runs the tests that are known to detect each bug. \`make museum\` runs every kind of test,
called a *detector*, on every bug. The runner selects bugs with \`--exhibits\` and detectors with \`--nets\`.
`;

export function renderPage(
  exhibits: readonly Exhibit[],
  nets: readonly Net[],
  findings: Findings,
): string {
  const listed = exhibits.filter(({ number }) => number <= listedCount);
  const further = exhibits.filter(({ number }) => number > listedCount);
  const table = (some: readonly Exhibit[]): string => {
    const looking = nets.filter((net) => some.some((exhibit) => reaches(net, exhibit)));
    return [
      `| | seeded bug | ${looking.map(({ name }) => name).join(' | ')} |`,
      `|---|---|${looking.map(() => '---|').join('')}`,
      ...some.map((exhibit) => row(exhibit, looking, findings[exhibit.number] ?? {})),
    ].join('\n');
  };
  return [
    head,
    `The detectors:\n\n${nets.map(({ name, what }) => `- *${name}*: ${what}`).join('\n')}\n`,
    `${summary(listed, nets, findings)}\n`,
    `## Well-known bugs\n\n${table(listed)}\n`,
    `## Other bugs in the core\n\n${table(further.filter(({ file }) => isOfCore(file)))}\n`,
    `## The file store\n\n${table(further.filter(({ file }) => isOfFileStore(file)))}\n`,
    `## The networked store\n\n${table(further.filter(({ file }) => isOfServer(file)))}\n`,
    `## Identity\n\n${table(further.filter(({ file }) => isOfIdentity(file)))}\n`,
    `## Causes and consequences\n\n${exhibits.map(account).join('\n')}\n`,
  ].join('\n');
}

function summary(listed: readonly Exhibit[], nets: readonly Net[], findings: Findings): string {
  const count = (isMeant: (found: { readonly [net: string]: Finding }) => boolean): number =>
    listed.filter(({ number }) => isMeant(findings[number] ?? {})).length;
  const caught = count((found) => nets.some(({ name }) => isCaught(found[name])));
  const tried = listed.flatMap(({ number }) => Object.values(findings[number] ?? {}).map(seedsOf));
  const budgets = seedBudgets.filter((seeds) => seeds <= Math.max(...tried));
  const byChance = budgets.map((seeds) => {
    const within = count((found) =>
      nets.some(({ name, isRandom }) => {
        const finding = found[name];
        return isRandom && isCaught(finding) && (finding.seeds ?? seeds + 1) <= seeds;
      }),
    );
    return `${within} within ${seeds.toLocaleString('en')} seeds`;
  });
  const looking = nets.filter((net) => listed.some((exhibit) => reaches(net, exhibit)));
  const names = looking.filter(({ isRandom }) => isRandom).map(({ name }) => `*${name}*`);
  const each = looking
    .filter(({ isRandom }) => !isRandom)
    .map(({ name }) => `*${name}* catches ${count((found) => isCaught(found[name]))}`);
  return (
    `Of ${listedCount} well-known bugs, ${listed.length} are seeded, and ${caught} of these ` +
    `are caught: ${each.join(', ')}; ${names.join(', ')}: ${byChance.join(', ')}.`
  );
}

function row(
  exhibit: Exhibit,
  nets: readonly Net[],
  found: { readonly [net: string]: Finding },
): string {
  const { number, title } = exhibit;
  const cells = nets.map((net) => (reaches(net, exhibit) ? cell(net.name, found[net.name]) : ''));
  return `| ${number} | ${title} | ${cells.join(' | ')} |`;
}

function cell(net: string, finding: Finding | undefined): string {
  if (finding === undefined) return 'not run';
  if (!isCaught(finding)) {
    return finding.missedIn === null
      ? '–'
      : `missed in ${finding.missedIn.toLocaleString('en')} seeds`;
  }
  if (net === 'rules' && finding.by.includes('/')) {
    return `[${finding.by}](../../scenarios/${finding.by}.txt)`;
  }
  return finding.by;
}

/** Renders a bug as a list item with its file, its note and its public report. */
function account({ number, title, note, seen, file }: Exhibit): string {
  const text = `- ${number}, ${title} (\`${file}\`): ${note}`;
  return seen === undefined ? text : `${text} Seen: [${shortened(seen)}](${seen})`;
}

/** Shortens "https://github.com/logcabin/logcabin/issues/44" to "logcabin/logcabin 44". */
function shortened(address: string): string {
  const [, repository, number] = /github\.com\/([^/]+\/[^/]+)\/\w+\/(\d+)/.exec(address) ?? [];
  return repository === undefined ? new URL(address).hostname : `${repository} ${number}`;
}
