/**
 * A recorded Maelstrom run, without its client operations. The nemesis isolates the leader n2
 * from 8.08 s to 9.85 s.
 */

import assert from 'node:assert/strict';
import { RunFiles } from '../../../src/lab/run/recorded/files.ts';
import { readMaelstromRun } from '../../../src/lab/run/recorded/maelstrom-run.ts';
import type { RunRecord } from '../../../src/lab/show/runs/run-record.ts';
import type { NodeSample, SamplesByNode } from '../../../src/observe/samples/sample.ts';
import { repositoryFile } from '../../support/process.ts';

export const recordedDirectory: string = repositoryFile('test/lab/run/recorded/maelstrom-samples');
export const recordedRun: RunRecord = readMaelstromRun(new RunFiles(recordedDirectory));
export const recordedSamples: SamplesByNode = recordedRun.samples?.byNode ?? assert.fail();
export const recordedZeroMs: number = recordedRun.samples?.zeroMs ?? assert.fail();
export const someSample: NodeSample = recordedSamples.get('n0')?.at(-1) ?? assert.fail();
