/** How two messages between the same nodes are related: one may answer the other, or make it unnecessary. */

import type { PeerMessage } from '../../replica/index.ts';

type AnyMessage = PeerMessage<unknown, unknown>;

/** Whether `response` shows that its sender has handled `request`, or a later request of the same kind. */
export function answers(response: AnyMessage, request: AnyMessage): boolean {
  switch (request.kind) {
    case 'appendRequest': {
      if (response.kind !== 'appendResponse') return false;
      const { result } = response;
      return result.kind === 'accepted'
        ? result.matchIndex >= request.prevIndex + request.entries.length
        : result.prevIndex >= request.prevIndex;
    }
    case 'heartbeatRequest':
      return response.kind === 'heartbeatResponse' && response.round >= request.round;
    case 'readIndexRequest':
      return response.kind === 'readIndexResponse' && response.sequence >= request.sequence;
    case 'forwardRequest':
      return response.kind === 'forwardResponse' && response.attempt === request.attempt;
    default:
      return false;
  }
}

/** Whether `later` makes `earlier` unnecessary. Both were sent to the same node, in this order. */
export function supersedes(later: AnyMessage, earlier: AnyMessage): boolean {
  if (earlier.kind !== later.kind || !('term' in earlier && 'term' in later)) return false;
  if (earlier.term !== later.term) return false;
  switch (later.kind) {
    // These messages carry only values that never decrease, such as the commit index, so the latest one suffices.
    case 'commitHint':
    case 'heartbeatRequest':
    case 'readIndexRequest':
      return true;
    case 'heartbeatResponse':
      // An unsolicited response has round 0, so it does not confirm what an earlier one did.
      return later.round !== 0;
    case 'readIndexResponse':
      // A response with a null index is a rejection of just one request, so it does not supersede earlier responses.
      return later.index !== null;
    case 'appendResponse':
      return isAccepting(earlier) && isAccepting(later);
    default:
      return false;
  }
}

/** Whether the message is a successful append response. A later one covers all earlier ones in the same term. */
function isAccepting(message: AnyMessage): boolean {
  return message.kind === 'appendResponse' && message.result.kind === 'accepted';
}
