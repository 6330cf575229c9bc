/**
 * Detects a node that failed because it uses wall-clock time. Virtual seconds pass in milliseconds, so the timers of
 * such a node never fire during a check.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Message } from '../../check/wire/violation.ts';
import { RuleViolation } from '../../check/wire/violation.ts';
import { ticksOnly } from '../../check/wire/wire-rules.ts';
import type { Program } from './program.ts';

/** The length of the real-time pause. It equals the longest election timeout that the grader accepts. */
const pauseMs = 2000;

/**
 * Tests whether the program depends on wall-clock time. Replays the failed process's input to three new processes. Then
 * sends one more tick to each: immediately to the first process, and after a real pause to the other two. A program
 * that uses only virtual time behaves the same in all three.
 *
 * @returns null if the pause makes no difference
 */
export async function detectWallClockUse(
  program: Program,
  input: readonly Message[],
  clock: Clock,
): Promise<RuleViolation | null> {
  const last = input.at(-1);
  if (last?.body.type !== 'tick') return null;
  const tick = { ...last, body: { type: 'tick', now: Number(last.body['now']) + 10 } };
  const actsAfter = async (ms: number): Promise<boolean> => {
    const node = program.start();
    try {
      await node.deliver(input);
      await new Promise<void>((resolve) => clock.after(ms, resolve));
      return (await node.deliver([tick])).flat().some(({ dest }) => dest !== 'disk');
    } catch (error) {
      if (!(error instanceof RuleViolation)) throw error;
      return error.rule === ticksOnly;
    } finally {
      await node.stop();
    }
  };
  const [atOnce, ...later] = await Promise.all([0, pauseMs, pauseMs].map(actsAfter));
  if (atOnce === true || later.includes(false)) return null;
  return new RuleViolation(
    ticksOnly,
    'the node acts when the `now` of a tick has reached its deadline',
    'it acts when real time has passed: it uses a timer, a thread or the system clock',
  );
}
