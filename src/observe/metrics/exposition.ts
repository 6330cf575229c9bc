/** Formatting of samples, labels and numbers, shared by the Prometheus and OpenMetrics text formats. */

/** Formats one sample as `name{label="value",...} number`. */
export function sampleLine(name: string, pairs: readonly string[], value: number): string {
  const braces = pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
  return `${name}${braces} ${formatNumber(value)}`;
}

/** Formats each label as `label="value"`. */
export function labelPairs(names: readonly string[], values: readonly string[]): string[] {
  return names.map((name, i) => `${name}="${escapeQuoted(values[i] ?? '')}"`);
}

/** Escapes backslashes and newlines in unquoted text, such as a HELP line. */
export function escapeLine(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

/** Escapes text for use between double quotes. */
export function escapeQuoted(text: string): string {
  return escapeLine(text).replaceAll('"', '\\"');
}

/** Formats a number so that Go can parse it. Only infinity differs from JavaScript's format. */
export function formatNumber(value: number): string {
  if (value === Infinity) return '+Inf';
  if (value === -Infinity) return '-Inf';
  return String(value);
}
