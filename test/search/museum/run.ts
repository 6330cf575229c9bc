/**
 * Runs detectors on seeded bugs, and reports which detector found which bug, after how many seeds:
 *
 *     node test/search/museum/run.ts [--nets rules,stories] [--exhibits 3,36] [--seeds N] [--jobs N]
 *       [--quick] [--write]
 *
 * --nets selects detectors, and --exhibits selects bugs. With --quick, only the tests in each bug's `caughtBy` run, as
 * in `make deep`, which is enough for an entry in the README. --seeds replaces each simulator's own number of seeds. The
 * results are printed. With --write they are also stored in record.json and in test/search/museum/README.md.
 *
 * The run stops if a detector fails on the *control*, the source without a bug. Each detector runs on the control first,
 * a simulator with one seed. A seed that detects a bug is then run on the control too. It fails at the end if
 * a bug is undetected, or if a test in a bug's `caughtBy` has missed it.
 */

import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { repositoryFile } from '../../support/process.ts';
import { control, seededBugs } from './bugs/index.ts';
import type { Detection, Detector } from './detector.ts';
import { detectors } from './detectors/index.ts';
import { MutantBuilder } from './mutant-builder.ts';
import { renderPage } from './page.ts';
import { inParallel } from './parallel.ts';
import { type Finding, isCaught, readRecord, writeRecord } from './record.ts';
import type { SeededBug } from './seeded-bug.ts';

const { values } = parseArgs({
  options: {
    nets: { type: 'string' },
    exhibits: { type: 'string' },
    seeds: { type: 'string' },
    jobs: { type: 'string', default: '2' },
    quick: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
  },
});
const jobs = Number(values.jobs);
const { quick: isQuick, write: shouldWrite } = values;
const detectorNames = values.nets?.split(',');
const numbers = values.exhibits?.split(',').map(Number);
const chosenDetectors = detectors.filter(({ name }) => detectorNames?.includes(name) ?? true);
const chosenBugs = seededBugs.filter(({ number }) => numbers?.includes(number) ?? true);

/** @throws Error if the detector fails without a seeded bug */
async function runControl(detector: Detector, seed: number): Promise<void> {
  const seeds = { first: seed, last: seed };
  const caught = await builder.withBuild(control, (build) => detector.run(build, { seeds }));
  if (caught !== null)
    throw new Error(`the detector "${detector.name}" fails without a seeded bug: ${caught.by}`);
}

/** Runs the test that the bug names for this detector, if any. It usually makes the full search unnecessary. */
async function runNamedTest(detector: Detector, bug: SeededBug): Promise<Detection | null> {
  const only = bug.caughtBy[detector.name];
  if (only === undefined) return null;
  const caught = await builder.withBuild(bug, (build) => detector.run(build, { only }));
  if (caught === null) reportGap(`outdated caughtBy: ${bug.number} ${detector.name}: ${only}`);
  return caught;
}

async function runFullSearch(detector: Detector, bug: SeededBug): Promise<Finding> {
  const last = detector.seeds === undefined ? null : Number(values.seeds ?? detector.seeds);
  const options = last === null ? { file: bug.file } : { seeds: { first: 1, last } };
  const caught = await builder.withBuild(bug, (build) => detector.run(build, options));
  return caught ?? { missedIn: last };
}

/** Runs one detector on one bug. Resolves to null if there is nothing to record. */
async function runDetector(detector: Detector, bug: SeededBug): Promise<Finding | null> {
  if (!detector.reaches(bug.file)) return null;
  const named = await runNamedTest(detector, bug);
  const finding = named ?? (isQuick ? null : await runFullSearch(detector, bug));
  const seed = finding !== null && isCaught(finding) ? (finding.seeds ?? 1) : 1;
  if (seed > 1) await runControl(detector, seed);
  return finding;
}

function reportGap(line: string): void {
  process.stdout.write(`${line}\n`);
  process.exitCode = 1;
}

function printFinding(bug: SeededBug, detector: Detector, finding: Finding): void {
  const outcome = isCaught(finding) ? finding.by : 'missed';
  process.stdout.write(`${bug.number} ${bug.title}: ${detector.name}: ${outcome}\n`);
}

let findings = readRecord();

/** Called after each finding, so that an interrupted run keeps its findings. */
function saveFindings(): void {
  writeRecord(findings);
  writeFileSync(
    repositoryFile('test/search/museum/README.md'),
    renderPage(seededBugs, detectors, findings),
  );
}

async function runAllDetectors(bug: SeededBug): Promise<void> {
  for (const detector of chosenDetectors) {
    const finding = await runDetector(detector, bug);
    if (finding === null) continue;
    printFinding(bug, detector, finding);
    findings = { ...findings, [bug.number]: { ...findings[bug.number], [detector.name]: finding } };
    if (shouldWrite) saveFindings();
  }
}

// A signal must run the exit handlers, which remove the builds.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const builder = await MutantBuilder.open([control, ...chosenBugs]);
try {
  await inParallel(chosenDetectors, jobs, async (detector) => {
    await runControl(detector, 1);
    process.stdout.write(`control: ${detector.name}: passed\n`);
  });
  await inParallel(chosenBugs, jobs, runAllDetectors);
} finally {
  builder.close();
}

const isUndetected = ({ number }: SeededBug): boolean =>
  !detectors.some(({ name }) => isCaught(findings[number]?.[name]));
for (const { number, title } of seededBugs.filter(isUndetected)) {
  reportGap(`undetected: ${number} ${title}`);
}
