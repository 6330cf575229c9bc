/** Formats a value for people, with limited length. */
export function showValue(value: unknown): string {
  return (JSON.stringify(value) ?? String(value)).slice(0, 200);
}
