/** A worker thread that receives the source code of mutants, grades each, and posts back the verdict. */

import { parentPort, workerData } from 'node:worker_threads';
import { python } from './python.ts';
import { sourceOf } from './solution.ts';
import { typescript } from './typescript.ts';

/** The first stage that a mutant fails, or null if it passes all stages. */
export type Verdict = { readonly stage: number; readonly why: string } | null;

const solution = workerData === python.file ? python : typescript;
const host = solution.host();

async function grade(source: string): Promise<Verdict> {
  host.load(source);
  for (const stage of solution.stages) {
    const failure = await host.check(stage);
    if (failure !== null) return { stage: stage.number, why: failure.violation.message };
  }
  return null;
}

const control = await grade(sourceOf(solution));
if (control !== null) {
  throw new Error(`${solution.file} itself fails stage ${control.stage}: ${control.why}`);
}
parentPort?.on('message', async (source: string) => parentPort?.postMessage(await grade(source)));
