/** Runs many seeds of a simulation in parallel, on all CPU cores. */

import { parentPort, Worker } from 'node:worker_threads';

export interface SeedsOptions<Result> {
  /** The first seed and the last. */
  readonly from: number;
  readonly to: number;
  /** The number of seeds that run at the same time. */
  readonly jobs: number;
  /** After this many failures, no more seeds are started. */
  readonly maxFailures: number;
  readonly onResult: (result: Result) => void;
  /** Ends the search early. */
  readonly interrupt?: AbortSignal;
}

/** Describes how to run one kind of simulation. Tasks and results must be cloneable, for use with worker threads. */
export interface Simulator<Task, Result> {
  readonly taskOf: (seed: number) => Task;
  readonly run: (task: Task) => Promise<Result>;
  /** The worker's script, which must pass `run` to `serveSeeds`. */
  readonly worker: URL;
  readonly isFailure: (result: Result) => boolean;
}

/** Runs a range of seeds, stopping early after `maxFailures` failures. Rejects if the simulator itself throws. */
export async function runSeeds<Task, Result>(
  { from, to, jobs, maxFailures, onResult, interrupt }: SeedsOptions<Result>,
  simulator: Simulator<Task, Result>,
): Promise<void> {
  let next = from;
  let failures = 0;
  const nextTask = (): Task | null => {
    const isOver = next > to || failures >= maxFailures || interrupt?.aborted === true;
    return isOver ? null : simulator.taskOf(next++);
  };
  const handleResult = (result: Result): void => {
    if (simulator.isFailure(result)) failures++;
    onResult(result);
  };
  const count = Math.min(jobs, to - from + 1);
  if (count > 1) {
    await Promise.all(
      Array.from({ length: count }, () => runWorker(simulator.worker, nextTask, handleResult)),
    );
    return;
  }
  for (let task = nextTask(); task !== null; task = nextTask()) {
    handleResult(await simulator.run(task));
    // Lets signals be handled between seeds.
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Runs seeds sequentially on one worker thread. */
function runWorker<Task, Result>(
  program: URL,
  nextTask: () => Task | null,
  handleResult: (result: Result) => void,
): Promise<void> {
  const first = nextTask();
  if (first === null) return Promise.resolve();
  const worker = new Worker(program);
  worker.postMessage(first);
  return new Promise<void>((resolve, reject) => {
    worker.on('error', reject);
    worker.on('exit', () => resolve());
    worker.on('message', (result: Result) => {
      handleResult(result);
      const task = nextTask();
      if (task === null) void worker.terminate();
      else worker.postMessage(task);
    });
  });
}

/** Makes this worker thread run the tasks of `runSeeds`. */
export function serveSeeds<Task, Result>(run: (task: Task) => Promise<Result>): void {
  const port = parentPort;
  if (port === null) throw new Error('this script must run in a worker thread');
  port.on('message', (task: Task) => {
    void run(task).then((result) => port.postMessage(result));
  });
}
