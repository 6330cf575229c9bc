import { messageOf } from '../../common/message-of.ts';

/** The result of a health check. */
export type HealthResult = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/**
 * A named health check. It runs on every probe request and must not block. A check that throws counts as failed.
 */
export interface HealthCheck {
  /** The check's name, as used in URLs such as `/readyz/leader`: lower-case words joined by `-` or `_`. */
  readonly name: string;
  /** Performs the check. It is called on every probe request and must not block. */
  readonly check: () => HealthResult;
}

/** The name of a probe, in URLs and reports. */
export type ProbeName = 'livez' | 'readyz';

/** Health checks, by the probe that they belong to: see `ServeOptions`. */
export type HealthChecks = { readonly [name in ProbeName]: readonly HealthCheck[] };

/** The checks that make up a liveness or readiness probe. */
export interface Probe {
  readonly name: ProbeName;
  readonly checks: readonly HealthCheck[];
}

/** The result of one check. An excluded check does not run, and counts as ok. */
export interface Outcome {
  readonly name: string;
  readonly ok: boolean;
  readonly excluded: boolean;
  /** The reason why the check failed, or empty if it passed. */
  readonly reason: string;
}

/**
 * Creates a probe, and validates that its checks have unique, URL-safe names.
 *
 * @throws Error when the name of a check is malformed or occurs twice.
 */
export function defineProbe(name: ProbeName, checks: readonly HealthCheck[]): Probe {
  const seen = new Set<string>();
  for (const check of checks) {
    if (!/^[a-z0-9]+([-_][a-z0-9]+)*$/.test(check.name)) {
      throw new Error(
        `${name}: check "${check.name}" must have a name of lower-case words, like "disk-space"`,
      );
    }
    if (seen.has(check.name)) throw new Error(`${name}: duplicate check "${check.name}"`);
    seen.add(check.name);
  }
  return { name, checks: [...checks] };
}

/** Runs the checks in order, except the excluded ones. Never throws. */
export function runChecks(
  checks: readonly HealthCheck[],
  excluded: readonly string[],
): readonly Outcome[] {
  return checks.map(({ name, check }) => {
    const isExcluded = excluded.includes(name);
    const reason = isExcluded ? null : whyFailed(check);
    return { name, ok: reason === null, excluded: isExcluded, reason: reason ?? '' };
  });
}

function whyFailed(check: () => HealthResult): string | null {
  try {
    const result = check();
    return result.ok ? null : result.reason;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Formats health check results as Kubernetes ("API health endpoints") and etcd do: one line per check, then the overall
 * result. If all checks pass and `verbose` is off, the output is just `ok`.
 */
export function describeOutcomes(
  probe: string,
  outcomes: readonly Outcome[],
  options: { readonly verbose: boolean; readonly excluded: readonly string[] },
): string {
  const ok = allOk(outcomes);
  if (ok && !options.verbose) return 'ok\n';
  const lines = outcomes.map(({ name, ok: isOk, excluded, reason }) => {
    if (!isOk) return `[-]${name} failed: ${reason.replaceAll(/\s+/g, ' ')}`;
    return excluded ? `[+]${name} excluded: ok` : `[+]${name} ok`;
  });
  const unknown = options.excluded.filter((name) => !outcomes.some((one) => one.name === name));
  if (unknown.length > 0) lines.push(`warning: no such check to exclude: ${unknown.join(', ')}`);
  return `${lines.join('\n')}\n${ok ? 'ok' : `${probe} check failed`}\n`;
}

/** Whether every check is ok. */
export function allOk(outcomes: readonly Outcome[]): boolean {
  return outcomes.every(({ ok }) => ok);
}
