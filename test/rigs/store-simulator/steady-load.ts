/** A load below capacity on every member: regular bursts of puts with a short timeout, and a read. */

import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { connectAsRoot } from './attempt.ts';
import type { RunContext } from './client.ts';
import type { Machine } from './machine.ts';
import { responseLimitMs } from './network.ts';
import { put, range } from './operations.ts';

const name = 'a steady load';
const rule = 'soon after a fault, every member serves a steady load without a rejection';
const key = 'steady';

/** The number of rounds that must succeed. */
const checkedRounds = 3;

export interface SteadyLoadOptions {
  readonly machines: readonly Machine[];
  /** The number of puts that each member gets at once. */
  readonly burst: number;
  /** From then on, every request must succeed. */
  readonly recoveredMs: number;
}

/** Runs the load from now on, so that it can trigger protections during the fault. Resolves after the checked rounds. */
export async function runSteadyLoad(
  context: RunContext,
  options: SteadyLoadOptions,
): Promise<void> {
  const { world, plan } = context;
  const { machines, burst, recoveredMs } = options;
  const roundMs = 2 * responseLimitMs(plan.network);
  const rounds: Promise<void>[] = [];
  while (world.clock.now() < recoveredMs + checkedRounds * roundMs) {
    const isChecked = world.clock.now() >= recoveredMs;
    for (const machine of machines) {
      const round = sendRound(context, machine, burst, 2 * roundMs).then((failure) => {
        if (isChecked && failure !== null) world.fail(rule, `${machine.name}: ${failure}`);
      });
      if (isChecked) rounds.push(round);
    }
    await world.sleep(roundMs);
  }
  await Promise.all(rounds);
}

/** Resolves to the first failure, or null. */
async function sendRound(
  context: RunContext,
  machine: Machine,
  burst: number,
  timeoutMs: number,
): Promise<string | null> {
  const root = connectAsRoot(context, machine, name);
  if (root === null) return 'it accepts no connection';
  const replies = await Promise.all([
    ...Array.from({ length: burst }, () =>
      root.write({ ...put(putRequest.create({ key })), timeoutMs }),
    ),
    root.read({ ...range(rangeRequest.create({ key })), timeoutMs }),
  ]);
  root.connection.destroy();
  return replies.find(({ error }) => error)?.error?.message ?? null;
}
