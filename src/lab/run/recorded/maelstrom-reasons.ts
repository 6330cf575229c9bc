/**
 * Explains the verdict in `results.edn`. The file is a tree of checker results: maps with a `:valid?` key. A composed
 * checker only repeats the worst verdict of its parts, so the reasons are in the innermost results that are not valid:
 *
 *     {:stats {:valid? false, :by-f {:cas {:valid? false, :ok-count 0}}}, :valid? false}
 *
 * has one failure, at the path `stats/by-f/cas`.
 */

import { canonicalEdn, type Edn } from '../../check/checker/edn.ts';
import { plural } from '../../model/counts.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { abbreviate } from './abbreviate.ts';
import { formAt, isKeyword, itemsIn, numberIn, stripTags, textIn } from './edn-values.ts';

const maxFailuresPerChecker = 5;
const maxFieldsPerFailure = 16;
export const maxLineLength = 300;

/** The result of a checker that is not valid, and has no part that explains why. */
export interface Failure {
  /** The keys that lead to the result. Empty if it is the whole file. */
  readonly path: readonly string[];
  readonly verdict: 'invalid' | 'unknown';
  readonly result: Edn;
}

/** Returns the verdict of a checker's result, or null if the form is not such a result. */
export function verdictIn(result: Edn | undefined): RunRecord['verdict'] | null {
  const form = formAt(result, 'valid?');
  if (form?.kind === 'atom') return form.text === 'true' ? 'valid' : 'invalid';
  return isKeyword(form, 'unknown') ? 'unknown' : null;
}

/** Finds the failures in a result. Skips the parts of a valid result, whose checker has chosen to tolerate them. */
export function failuresIn(result: Edn, path: readonly string[] = []): Failure[] {
  const verdict = verdictIn(result);
  if (verdict === 'valid') return [];
  const inner = entriesIn(result).flatMap(([key, part]) =>
    failuresIn(part, [...path, textIn(key) ?? canonicalEdn(key)]),
  );
  return inner.length > 0 || verdict === null ? inner : [{ path, verdict, result }];
}

/** Describes the first failures of each top-level checker, invalid before unknown, and counts the others. */
export function reasonsFor(failures: readonly Failure[]): string[] {
  const sorted = failures.toSorted((a, b) => a.verdict.localeCompare(b.verdict));
  return [...new Set(sorted.map(({ path }) => path[0]))].flatMap((checker) => {
    const own = sorted.filter(({ path }) => path[0] === checker);
    const reasons = own.slice(0, maxFailuresPerChecker).map(describeFailure);
    const omitted = own.length - reasons.length;
    if (omitted === 0) return reasons;
    return [...reasons, `${checker} has ${plural(omitted, 'more failure')}; see results.edn`];
  });
}

/** Returns the count and an example message for each class of exception that Maelstrom's clients threw. */
export function exceptionsIn(results: Edn): { count: number; message: string }[] {
  return itemsIn(formAt(results, 'exceptions', 'exceptions')).map((group) => ({
    count: numberIn(formAt(group, 'count')) ?? 1,
    message: exceptionMessage(formAt(group, 'example', 'exception')) ?? canonicalEdn(group),
  }));
}

function describeFailure({ path, verdict, result }: Failure): string {
  const heading = `${path.join('/') || 'the run'} is ${verdict}`;
  const summary =
    exceptionMessage(formAt(result, 'error')) ?? noSuccess(result) ?? inconsistency(result);
  const details = summary === null ? describeFields(result) : [summary];
  const lines =
    details.length > 1
      ? [`${heading}:`, ...details.map((it) => `  ${it}`)]
      : [[heading, ...details].join(': ')];
  return lines.map((line) => abbreviate(line, maxLineLength)).join('\n');
}

/**
 * Joins the messages of an exception and its causes. The innermost cause alone is not enough: for a missing gnuplot it
 * is "error=2, No such file or directory". Older versions of Jepsen store the stack trace as a string.
 */
function exceptionMessage(exception: Edn | undefined): string | null {
  let text = textIn(exception)?.split('\n')[0] ?? '';
  for (const cause of itemsIn(formAt(exception, 'via'))) {
    const message =
      textIn(formAt(cause, 'message')) ?? canonicalEdn(formAt(cause, 'type') ?? cause);
    if (!text.includes(message)) text = text === '' ? message : `${text}: ${message}`;
  }
  return text.replace(/\s+/g, ' ').trim() || null;
}

/** The `stats` checker requires at least one ok operation of each type. */
function noSuccess(result: Edn): string | null {
  const [ok, fail, info] = ['ok-count', 'fail-count', 'info-count'].map((name) =>
    numberIn(formAt(result, name)),
  );
  if (ok !== 0 || fail === undefined || info === undefined) return null;
  return `no operation succeeded (${fail} fail, ${info} info)`;
}

/** Knossos names the operation that it cannot linearize. Each order that it tried ends in an inconsistent model. */
function inconsistency(result: Edn): string | null {
  const operation = formAt(result, 'op');
  const messages = itemsIn(formAt(result, 'final-paths')).flatMap(
    (steps) => textIn(formAt(itemsIn(steps).at(-1), 'model', 'msg')) ?? [],
  );
  if (operation === undefined || messages.length === 0) return null;
  return `cannot linearize ${canonicalEdn(operation)}: ${[...new Set(messages)].join('; ')}`;
}

/** Returns a line for each field that is not empty. A long list is reduced to its first item. */
function describeFields(result: Edn): string[] {
  const lines = entriesIn(result).flatMap(([key, value]) => {
    const [name, text] = [canonicalEdn(key), canonicalEdn(value)];
    if (name === ':valid?' || ['nil', '[]', '{}', '#{}'].includes(text)) return [];
    const [first, ...others] = itemsIn(value);
    if (first === undefined || others.length === 0 || text.length <= maxLineLength / 2)
      return [`${name} ${text}`];
    return [`${name} (first of ${others.length + 1}) ${canonicalEdn(first)}`];
  });
  return lines.length > maxFieldsPerFailure ? [...lines.slice(0, maxFieldsPerFailure), '…'] : lines;
}

function entriesIn(form: Edn): readonly (readonly [Edn, Edn])[] {
  const map = stripTags(form);
  return map.kind === 'map' ? map.entries : [];
}
