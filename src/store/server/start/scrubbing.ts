/** The scrub of a member: which files it reads, and where its findings go. */

import { join } from 'node:path';
import { Scrub } from '../../../startup/scrub.ts';
import { forcedMark, membersFile, samplesFile } from '../directory/files.ts';
import { dataPointer, logPointer } from '../directory/log-directory.ts';
import { SmallFiles } from '../directory/small-files.ts';
import { noteFailedTask } from '../log/failed-tasks.ts';
import { noteRepairedFile } from '../log/repaired-file.ts';
import type { Lifetime } from './lifetime.ts';
import type { Setup } from './setup.ts';

export function smallFilesOf({ flags: { dataDir, walDir }, host }: Setup): SmallFiles {
  return new SmallFiles(host.files, [
    ...[membersFile, samplesFile, logPointer, forcedMark].map((name) => join(dataDir, name)),
    ...(walDir === null ? [] : [join(walDir, dataPointer)]),
  ]);
}

export function createScrub({ flags, host, registry }: Setup, life: Lifetime): Scrub {
  const { clock } = host;
  let repairs = 0;
  const scrub = new Scrub({
    clock,
    pace: flags.thresholds,
    onDamage: (damage) => life.noteDamage(damage),
    onRepaired(damage) {
      repairs++;
      noteRepairedFile(life.problems, damage);
    },
    onIntact: () => flags.thresholds.onMode?.('a scrub finds all files intact'),
    onFailure: (error) => noteFailedTask(life.problems, error),
  });
  life.atEnd('scrub', () => scrub.stop());
  registry.collectGauge(
    {
      name: 'raftwright_damaged',
      help: 'Whether this member has found a damaged file that it cannot write again: 1 or 0.',
    },
    () => Number(life.damage !== null),
  );
  registry.collectCounter(
    {
      name: 'raftwright_repaired_files_total',
      help: 'Damaged files that the scrub has written again.',
    },
    () => repairs,
  );
  registry.collectCounter(
    { name: 'raftwright_scrubbed_bytes_total', help: 'Bytes that the scrub has read.' },
    () => scrub.readBytes,
  );
  registry.collectCounter(
    {
      name: 'raftwright_scrub_passes_total',
      help: 'Passes of the scrub that have found all files intact.',
    },
    () => scrub.passes,
  );
  const startMs = clock.now();
  registry.collectGauge(
    {
      name: 'raftwright_scrub_age_seconds',
      help: 'The time since the scrub has last found all files intact, or since the start.',
    },
    () => (clock.now() - (scrub.lastPassMs ?? startMs)) / 1000,
  );
  return scrub;
}
