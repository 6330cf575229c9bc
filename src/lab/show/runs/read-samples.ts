/** Reads the metric samples that nodes wrote to a run's results directory. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileName } from '../../../common/file-name.ts';
import { readTextFile, TextFileError } from '../../../common/text-file.ts';
import { parseSample } from '../../../observe/samples/parse-sample.ts';
import {
  type NodeSample,
  type SamplesByNode,
  samplesFolder,
} from '../../../observe/samples/sample.ts';
import { plural } from '../../model/counts.ts';

export interface RunSamples {
  /** Each node's metric samples. The map is empty if no node wrote any. */
  readonly byNode: SamplesByNode;
  /** The wall-clock time at which the run's history starts, in Unix milliseconds; null if unknown. */
  readonly zeroMs: number | null;
  /**
   * Warnings about missing or malformed samples. They are not fatal, because the run's verdict does not use samples.
   */
  readonly problems: readonly string[];
}

export function readSamples(
  directory: string,
  nodes: readonly string[],
  zeroMs: number | null,
): RunSamples {
  const problems: string[] = [];
  if (!existsSync(join(directory, samplesFolder))) return { byNode: new Map(), zeroMs, problems };
  const byNode = new Map(nodes.map((node) => [node, samplesOf(directory, node, problems)]));
  if ([...byNode.values()].every(({ length }) => length === 0)) byNode.clear();
  else if (zeroMs === null) {
    problems.push('Node metrics are not shown: the run did not record when its history began.');
  }
  return { byNode, zeroMs, problems };
}

function samplesOf(directory: string, node: string, problems: string[]): NodeSample[] {
  const name = `${samplesFolder}/${fileName(node)}.jsonl`;
  let lines: string[];
  try {
    lines = readTextFile(join(directory, name))
      .split('\n')
      .filter((line) => line.trim() !== '');
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    problems.push(`The metrics of ${node} are missing: ${error.message}`);
    return [];
  }
  const samples: NodeSample[] = [];
  for (const sample of lines.map(parseSample)) {
    if (sample?.node === node && sample.atMs > (samples.at(-1)?.atMs ?? 0)) samples.push(sample);
  }
  const skipped = lines.length - samples.length;
  if (lines.length === 0) problems.push(`The metrics of ${node} are missing: ${name} is empty`);
  if (skipped > 0) {
    problems.push(
      `Skipped ${plural(skipped, 'line')} of ${name}: incomplete, out of order, or not a sample of ${node}.`,
    );
  }
  return samples;
}
