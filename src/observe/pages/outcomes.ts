/** Classifies a node's answers as Maelstrom does. Maelstrom's `fail` is `no` and `fail` together. */

export const outcomeLooks = {
  ok: { name: 'ok', colour: 'ok' },
  no: { name: 'negative reply', colour: 'accent' },
  fail: { name: 'failed', colour: 'fail' },
  info: { name: 'unknown', colour: 'info' },
} as const;

/** @param code Maelstrom's error code, or `ok` */
export function outcomeOfAnswer(type: string, code: string): keyof typeof outcomeLooks {
  if (code === 'ok') return 'ok';
  // The key does not exist, or has another value.
  if (code === '20' || code === '22') return 'no';
  // After a timeout or a crash, the request may still take effect. A read has no effect.
  return (code === '0' || code === '13') && type !== 'read' ? 'info' : 'fail';
}
