/** The error for a transition that Raft does not allow. */

/** An observed or expected value that a violation's message includes. */
export type DetailValue = string | number | boolean | null | undefined;

/** Thrown when a node, its disk or the network violates the published algorithm. */
export class SpecificationViolation extends Error {
  override readonly name: string = 'SpecificationViolation';
  /** The rule that was broken, as a sentence. */
  readonly rule: string;
  /** The node that violated the rule. */
  readonly node: string;

  constructor(node: string, rule: string, details: readonly DetailValue[] = []) {
    const known = details.filter((fact) => fact !== undefined);
    const detail = known.length === 0 ? '' : ` (${known.join(', ')})`;
    super(`${node}: ${rule}${detail}`);
    this.node = node;
    this.rule = rule;
  }
}

/**
 * Asserts a rule. `observed` and `expected` are formatted into the message only on failure, because this runs many
 * times per step.
 *
 * @throws SpecificationViolation when the condition does not hold
 */
export function assertRule(
  condition: boolean,
  node: string,
  rule: string,
  observed?: DetailValue,
  expected?: DetailValue,
): asserts condition {
  if (!condition) throw new SpecificationViolation(node, rule, [observed, expected]);
}
