/** Formats times. */

import { roundUp } from '../../../../../observe/pages/format.ts';

/** Formats a duration with about three significant digits: `1.23 s`, `12.3 ms`, `250 µs`. */
export function formatDuration(ms: number): string {
  if (ms >= 10_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms >= 1000) return `${(ms / 1000).toFixed(2)} s`;
  if (ms >= 10) return `${ms.toFixed(1)} ms`;
  if (ms >= 1) return `${ms.toFixed(2)} ms`;
  return `${Math.round(ms * 1000)} µs`;
}

/** Formats a timestamp to the microsecond, `12.345678 s`, or as `12.345 s` if that is exact. */
export function formatTimestamp(ms: number): string {
  return signed((ms / 1000).toFixed(6).replace(/000$/, ''));
}

/** Formats the visible range, with a precision that suits its length: `2.49 s – 2.89 s (400.0 ms)`. */
export function formatRange(fromMs: number, toMs: number): string {
  const spanMs = toMs - fromMs;
  const digits = Math.min(6, Math.max(0, 2 - Math.floor(Math.log10(spanMs / 1000))));
  const [from, to] = [fromMs, toMs].map((ms) => signed((ms / 1000).toFixed(digits)));
  return `${from} – ${to} (${formatDuration(spanMs)})`;
}

/** Uses a minus sign rather than a hyphen for negative times, and avoids negative zero. */
function signed(seconds: string): string {
  return `${Number(seconds) === 0 ? seconds.replace('-', '') : seconds.replace('-', '−')} s`;
}

/** Chooses a round tick interval of at least `minStepMs`, and a label format. */
export function ticks(
  fromMs: number,
  toMs: number,
  minStepMs: number,
): { readonly stepMs: number; readonly label: (ms: number) => string } {
  const step = roundUp(minStepMs);
  const isInMs = toMs - fromMs < 200;
  const unit = isInMs ? 1 : 1000;
  const digits = Math.max(0, -Math.floor(Math.log10(step / unit) + 1e-9));
  return {
    stepMs: step,
    label: (ms) => `${(ms / unit).toFixed(digits)} ${isInMs ? 'ms' : 's'}`,
  };
}
