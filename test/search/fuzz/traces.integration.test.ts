/** Fuzzes trace files. Each must be read and checked, or rejected with the file and line of the error. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { checkTrace } from '../../../src/lab/check/invariants/trace-check.ts';
import { drawPlan } from '../../../src/lab/simulate/raft/plan.ts';
import { runPlan } from '../../../src/lab/simulate/raft/simulate.ts';
import { simulationHeader } from '../../../src/lab/simulate/raft/trace.ts';
import { TraceFormatter } from '../../../src/lab/simulate/shrinking/trace-formatter.ts';
import {
  encodeEvent,
  encodeHeader,
  mergeTraces,
  readLocatedTrace,
  shivizLines,
  TraceError,
  withoutLocations,
} from '../../../src/observe/trace/index.ts';
import { nextInteger, type Random } from '../../../src/raft/index.ts';
import { withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateText, mutateValue } from './mutators.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-trace-fuzz-'));
after(() => rmSync(directory, { recursive: true }));

async function linesOf(seed: number): Promise<readonly string[]> {
  const faults = { crashEveryMs: 100, downMs: 40 };
  const plan = drawPlan(seed, { faultyMs: 150, nodes: 3, rate: 60, faults });
  const lines = [encodeHeader(simulationHeader(plan))];
  await runPlan(plan, { onEvent: (event) => void lines.push(encodeEvent(event)) });
  return lines.slice(0, 600);
}

const originals = [await linesOf(1), await linesOf(26), await linesOf(32)];

/** Parses a line that an earlier mutation may have made invalid. */
function asValue(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return line;
  }
}

function randomCorruptedTrace(random: Random): string {
  const lines = [...(originals[nextInteger(random, 0, originals.length)] ?? [])];
  const count = nextInteger(random, 1, 4);
  for (let change = 0; change < count; change++) {
    // Favour headers and start events, which are rare but affect everything after them.
    const at = nextInteger(random, 0, withProbability(random, 0.4) ? 5 : lines.length);
    const line = lines[at] ?? '';
    const kind = nextInteger(random, 0, 10);
    if (kind === 0) lines.splice(at, 1);
    else if (kind === 1) lines.splice(at, 0, line);
    else if (kind === 2) lines[at] = mutateText(random, line, lines);
    else lines[at] = JSON.stringify(mutateValue(random, asValue(line))) ?? '';
  }
  const text = `${lines.join('\n')}\n`;
  return withProbability(random, 0.1) ? text.slice(0, nextInteger(random, 0, text.length)) : text;
}

const path = join(directory, 'trace.jsonl');

fuzz({
  name: 'a corrupted trace is checked, or rejected with file and line',
  file: import.meta.url,
  seeds: 38,
  generate: randomCorruptedTrace,
  check(text) {
    writeFileSync(path, text);
    try {
      const trace = mergeTraces([readLocatedTrace(path)]);
      const result = checkTrace(trace);
      if (result.violation !== null) assert.match(result.violation.location, /trace\.jsonl:\d+$/);
      const { events } = withoutLocations(trace);
      const formatter = new TraceFormatter({ isAll: true, hasNetwork: false });
      for (const event of events) assert.ok(Array.isArray(formatter.format(event)));
      const describe = (): string => '';
      for (const hasNetwork of [true, false]) {
        for (const line of shivizLines(events, { hasNetwork, describe })) {
          assert.equal(typeof line, 'string');
        }
      }
    } catch (error) {
      if (!(error instanceof TraceError)) throw error;
      assert.match(error.message, /^\S+trace\.jsonl(:\d+)?: /);
    }
  },
});
