/** Tails the metric sample files that raftwright's own nodes write during a run. */

import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileName } from '../../../../common/file-name.ts';
import { parseSample } from '../../../../observe/samples/parse-sample.ts';
import {
  type NodeSample,
  type SamplesByNode,
  samplesFolder,
} from '../../../../observe/samples/sample.ts';

export class SampleTail {
  readonly #files: {
    readonly node: string;
    readonly path: string;
    readonly samples: NodeSample[];
    offset: number;
  }[];

  /** @param directory the run's directory */
  constructor(directory: string, nodes: readonly string[]) {
    this.#files = nodes.map((node) => ({
      node,
      path: join(directory, samplesFolder, `${fileName(node)}.jsonl`),
      samples: [],
      offset: 0,
    }));
  }

  /** All samples so far, or null if no node has written one. */
  read(): SamplesByNode | null {
    for (const file of this.#files) {
      const lines = completeLines(file.path, file.offset);
      file.offset += lines.length;
      for (const line of lines.toString().split('\n').slice(0, -1)) {
        const sample = parseSample(line);
        if (sample !== null) file.samples.push(sample);
      }
    }
    if (this.#files.every(({ samples }) => samples.length === 0)) return null;
    return new Map(this.#files.map(({ node, samples }) => [node, samples]));
  }
}

function completeLines(path: string, offset: number): Buffer {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  const bytes = Buffer.alloc(Math.max(0, size - offset));
  if (bytes.length === 0) return bytes;
  const file = openSync(path, 'r');
  try {
    readSync(file, bytes, 0, bytes.length, offset);
  } finally {
    closeSync(file);
  }
  return bytes.subarray(0, bytes.lastIndexOf('\n') + 1);
}
