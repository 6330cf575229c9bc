/**
 * Kills the process if one input takes too long, and reports its seed. The watchdog runs in a worker thread, because an
 * infinite loop blocks the main thread.
 */

import { Worker } from 'node:worker_threads';

/** The time after which a fuzz input counts as hung. It is far longer than any input takes, even on a busy host. */
const maxSilentMs = 60_000;

/** The watchdog thread's source code. It polls a shared counter, which is odd while a fuzz input is running. */
const program = `
const { workerData } = require('node:worker_threads');
const { writeSync } = require('node:fs');
const cell = new Int32Array(workerData.cell);
let count = -1;
let silentMs = 0;
setInterval(() => {
  const now = Atomics.load(cell, 0);
  silentMs = now === count && now % 2 === 1 ? silentMs + 1000 : 0;
  count = now;
  if (silentMs < workerData.maxSilentMs) return;
  const seed = String(Atomics.load(cell, 1));
  const { name, repeat } = workerData;
  writeSync(2, name + ', seed ' + seed + ': the input hangs\\n' + repeat.replace('SEED', seed) + '\\n');
  process.kill(process.pid, 'SIGKILL');
}, 1000);
`;

export class Watchdog {
  readonly #cell = new Int32Array(new SharedArrayBuffer(8));
  readonly #thread: Worker;

  /** @param repeat the command that reruns a seed, with SEED as the placeholder */
  constructor(name: string, repeat: string) {
    const workerData = { cell: this.#cell.buffer, maxSilentMs, name, repeat };
    this.#thread = new Worker(program, { eval: true, workerData });
    this.#thread.unref();
  }

  async watch<T>(seed: number, action: () => Promise<T>): Promise<T> {
    Atomics.store(this.#cell, 1, seed);
    Atomics.add(this.#cell, 0, 1);
    try {
      return await action();
    } finally {
      Atomics.add(this.#cell, 0, 1);
    }
  }

  end(): void {
    void this.#thread.terminate();
  }
}
