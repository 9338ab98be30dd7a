/** A failed assertion, which is a bug in Vivarium. Assertions are on in production, and crash the server. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/** `fact` says, positively, what should be true. */
export function invariant(condition: boolean, fact: string): asserts condition {
  if (!condition) throw new InvariantViolation(fact);
}
