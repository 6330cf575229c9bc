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

/**
 * Whether `later` makes `earlier` unnecessary. Both were sent to the same node, in this order. A later response
 * may still say less than an earlier one, because the network may reorder the requests.
 */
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
      return earlier.kind === later.kind && later.round >= earlier.round;
    case 'readIndexResponse':
      // A response with a null index is a rejection of just one request, so it does not supersede earlier responses.
      return (
        earlier.kind === later.kind && later.index !== null && later.sequence >= earlier.sequence
      );
    case 'appendResponse':
      return (
        earlier.kind === later.kind &&
        earlier.result.kind === 'accepted' &&
        later.result.kind === 'accepted' &&
        later.result.matchIndex >= earlier.result.matchIndex &&
        later.round >= earlier.round
      );
    default:
      return false;
  }
}
