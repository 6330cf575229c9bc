import type { Machine } from './machine.ts';

/** Resolves when `isOver` holds. Fails the run with `what` after a timeout. */
type WaitFor = (isOver: () => boolean, what: () => string) => Promise<void>;

/**
 * Waits until a member that is out of service for lagging has caught up. With a tiny memtable and long keys, that can
 * take minutes, so the timeout applies to each entry that was committed before.
 */
export async function awaitBacklog(machine: Machine, waitFor: WaitFor): Promise<void> {
  const member = machine.process?.member;
  if (member?.outage !== 'stalled') return;
  const isGone = (): boolean => machine.process?.member !== member;
  const { appliedIndex, commitIndex } = member.replica.status();
  for (let index = appliedIndex; index < commitIndex; index++) {
    await waitFor(
      () => isGone() || member.replica.status().appliedIndex > index,
      () => `${machine.name} does not apply entry ${index + 1}`,
    );
  }
  await waitFor(
    () => isGone() || member.outage !== 'stalled',
    () => `${machine.name} stays out of service`,
  );
}
