/** Explains a lin-kv verdict that differs from Maelstrom's. */

import { type CheckResult, checkHistory, type RegisterRules } from '../checker/index.ts';

export const onlyErrorsNote =
  'The violation is visible only in errors 20 and 22. Maelstrom ignores them, and accepts the history.';

/** Limits the extra search. The main check has a higher limit. */
const maxConfigurations = 200_000;

/** Whether a history is invalid, but linearizable if the errors of failed operations are ignored. */
export function isInvalidOnlyByErrors(result: CheckResult, rules: RegisterRules = {}): boolean {
  if (result.verdict !== 'invalid') return false;
  const keys = result.keys.filter((key) => key.verdict !== 'valid').map((key) => key.history);
  return checkHistory({ keys }, { ...rules, strict: false, maxConfigurations }).verdict === 'valid';
}
