/**
 * Runs detectors on seeded bugs, and reports which detector found which bug, after how many seeds:
 *
 *     node dist/test/search/museum/run.js [--nets rules,stories] [--exhibits 3,36] [--seeds N] [--jobs N]
 *       [--quick] [--write]
 *
 * --nets selects detectors, and --exhibits selects bugs. First, every detector must pass on the source without a bug.
 * With --quick, only the tests in each bug's `caughtBy` run, as in `make deep`, which is enough for an entry in the
 * README. The results are printed. With --write they are also stored in record.json and in
 * test/search/museum/README.md.
 */

import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { repositoryFile } from '../../support/process.ts';
import type { Exhibit } from './exhibit.ts';
import { control, exhibits } from './exhibits/index.ts';
import { type Net, reaches } from './net.ts';
import { nets } from './nets/index.ts';
import { renderPage } from './page.ts';
import { inParallel } from './parallel.ts';
import { type Finding, isCaught, readRecord, withFinding, writeRecord } from './record.ts';
import { Workshop } from './workshop.ts';

const { values } = parseArgs({
  options: {
    nets: { type: 'string' },
    exhibits: { type: 'string' },
    seeds: { type: 'string', default: '1000' },
    jobs: { type: 'string', default: '2' },
    quick: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
  },
});
const seeds = Number(values.seeds);
const { quick: isQuick, write: isWritten } = values;
const netNames = values.nets?.split(',');
const numbers = values.exhibits?.split(',').map(Number);
const chosenNets = nets.filter(({ name }) => netNames?.includes(name) ?? true);
const chosen = exhibits.filter(({ number }) => numbers?.includes(number) ?? true);

/** Runs one detector on one bug. Resolves to null if the detector is skipped. */
async function look(net: Net, exhibit: Exhibit): Promise<Finding | null> {
  if (exhibit !== control && !reaches(net, exhibit)) return null;
  const known = exhibit.caughtBy[net.name] ?? null;
  if (isQuick && known === null) return null;
  const caught = await workshop.withBuild(exhibit, (build) =>
    net.run(build, { seeds, known, isQuick }),
  );
  return caught ?? { missedIn: net.isRandom ? seeds : null };
}

function say(exhibit: Exhibit, net: Net, finding: Finding): void {
  const outcome = isCaught(finding) ? finding.by : 'missed';
  process.stdout.write(`${exhibit.number} ${exhibit.title}: ${net.name}: ${outcome}\n`);
}

let findings = readRecord();
let isSound = true;

/** Called after each finding, so that an interrupted run keeps its findings. */
function writeDown(): void {
  writeRecord(findings);
  writeFileSync(
    repositoryFile('test/search/museum/README.md'),
    renderPage(exhibits, nets, findings),
  );
}

async function lookForAll(exhibit: Exhibit): Promise<void> {
  for (const net of chosenNets) {
    const finding = await look(net, exhibit);
    if (finding === null) continue;
    say(exhibit, net, finding);
    findings = withFinding(findings, exhibit, net.name, finding);
    if (isWritten) writeDown();
    if (exhibit === control && isCaught(finding)) isSound = false;
  }
}

// A signal must run the exit handlers, which remove the builds.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const workshop = await Workshop.open([control, ...chosen]);
try {
  await lookForAll(control);
  if (!isSound) throw new Error('a detector fails without a seeded bug; fix that failure first');
  await inParallel(chosen, Number(values.jobs), lookForAll);
} finally {
  workshop.close();
}

const isAtLarge = ({ number }: Exhibit): boolean =>
  !nets.some(({ name }) => isCaught(findings[number]?.[name]));
for (const { number, title } of exhibits.filter(isAtLarge)) {
  process.stdout.write(`undetected: ${number} ${title}\n`);
  process.exitCode = 1;
}
