/** Measures CPU time in a unit that is the same on a fast and on a slow machine. */

/** The CPU time of an action, in milliseconds. */
export async function cpuMs(action: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await action();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** A fixed reference workload. It takes about 80 ms, and longer on a slower machine. */
export function referenceWorkload(): void {
  const strings = Array.from({ length: 100_000 }, (_, at) => `text ${at}`);
  if (JSON.parse(JSON.stringify(strings)).length !== strings.length)
    throw new Error('JSON is broken');
}

/** The CPU time of an action, as a multiple of the reference workload's. */
export async function relativeCpuCost(action: () => unknown): Promise<number> {
  return (await cpuMs(action)) / (await cpuMs(referenceWorkload));
}
