/**
 * Holds commit hints back while a busy leader gathers the next round. Its append tells the commit index,
 * too. So a follower wakes once instead of twice, and applies one round while its disk writes the next.
 */

import type { NodeId } from '../raft/index.ts';
import type { Clock, PeerMessage } from '../replica/index.ts';

type Message = Pick<PeerMessage<unknown, unknown>, 'kind' | 'to'>;

/** The longest time that a hint is held, in milliseconds. */
const holdMs = 20;

/** Wraps `send`. While `isBusy`, a hint waits until an append replaces it or the time is over. */
export function holdingHints<Sent extends Message>(
  send: (message: Sent) => void,
  clock: Pick<Clock, 'after'>,
  isBusy: () => boolean,
): (message: Sent) => void {
  /** Null for a replaced hint. The timer runs while there is any entry. */
  const held = new Map<NodeId, Sent | null>();
  const release = (): void => {
    for (const hint of held.values()) if (hint !== null) send(hint);
    held.clear();
  };
  return (message) => {
    const { kind, to } = message;
    if (kind === 'commitHint' && isBusy()) {
      if (held.size === 0) clock.after(holdMs, release);
      held.set(to, message);
      return;
    }
    if (kind === 'appendRequest' && held.has(to)) held.set(to, null);
    send(message);
  };
}
