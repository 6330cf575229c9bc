/** Parsers for the kinds of values that several flags share. */

export class FlagFault extends Error {
  override readonly name: string = 'FlagFault';
}

export const unitsMs = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;

/** A duration as Go writes it, such as 1m30s, in milliseconds. */
export function duration(name: string, text: string, leastMs = 100): number {
  let ms = 0;
  for (const [, count, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|h|m|s)/g)) {
    ms += Number(count) * unitsMs[unit as keyof typeof unitsMs];
  }
  const isWhole = /^(?:\d+(?:\.\d+)?(?:ms|h|m|s))+$/.test(text);
  if (isWhole && ms >= leastMs && ms < 2 ** 31) return ms;
  throw new FlagFault(
    `--${name} is a duration from ${leastMs}ms to 500h, such as 10m, and not ${text}`,
  );
}

/** A size in bytes, or with a unit as Kubernetes and systemd write it, such as 512Mi, 512MiB or 2G. */
export function size(name: string, text: string, least: number, most: number): number {
  const [, count, unit] = /^(.*?)(?:([kmgt])i?b?)?$/is.exec(text) ?? [];
  const power = unit === undefined ? 0 : 1 + 'kmgt'.indexOf(unit.toLowerCase());
  const bytes = Math.floor(Number(count) * 1024 ** power);
  if (count?.trim() && bytes >= least && bytes <= most) return bytes;
  throw new FlagFault(
    `--${name} is a size from ${least} to ${most} bytes, such as 512MiB, and not ${text}`,
  );
}
