/** A protocol invariant was violated. The cause is a bug in the core or its driver, never a peer's message. */
export class InvariantViolation extends Error {
  override readonly name: string = 'InvariantViolation';
}

/** Throws InvariantViolation unless `condition` holds. Stays on in production. */
export function assert(condition: boolean, rule: string): asserts condition {
  if (!condition) violated(rule);
}

/** Throws InvariantViolation. Use it instead of `assert` when the message is expensive to build. */
export function violated(rule: string): never {
  throw new InvariantViolation(rule);
}
