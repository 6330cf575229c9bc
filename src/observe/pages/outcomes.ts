/**
 * Classifies a node's replies as Maelstrom does, except that negative replies (`no`: a compare-and-set mismatch or a
 * missing key) are counted separately from other failures (`fail`).
 */

export const outcomeStyles = {
  ok: { name: 'ok', colour: 'ok' },
  no: { name: 'negative reply', colour: 'accent' },
  fail: { name: 'failed', colour: 'fail' },
  info: { name: 'unknown', colour: 'info' },
} as const;

/** Classifies the reply to a request of the given `type`. `code` is Maelstrom's error code, or `ok`. */
export function outcomeOfReply(type: string, code: string): keyof typeof outcomeStyles {
  if (code === 'ok') return 'ok';
  // Maelstrom's code 20 means that the key does not exist, and 22 is a compare-and-set mismatch.
  if (code === '20' || code === '22') return 'no';
  // After a timeout (code 0) or a crash (13), a write may still take effect, so its outcome is unknown. A read changes
  // nothing, so it counts as failed.
  return (code === '0' || code === '13') && type !== 'read' ? 'info' : 'fail';
}
