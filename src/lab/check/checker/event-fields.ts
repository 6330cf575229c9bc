/** Reads the fields of an EDN event: keywords, numbers and processes. */

import { canonicalEdn, type Edn } from './edn.ts';
import type { EdnEvent } from './edn-events.ts';
import { MalformedHistory } from './history.ts';

export type EventFields = ReadonlyMap<string, Edn>;

/**
 * Returns an event's fields by name. The event is an EDN map or a tagged record. A namespaced key such as `:op/type`
 * counts as `:type`, unless the map also has the plain key.
 *
 * @throws MalformedHistory when the form is not an event
 */
export function fieldsOf({ form, line }: EdnEvent): EventFields {
  const map = form.kind === 'tagged' ? form.form : form;
  if (map.kind !== 'map') {
    throw new MalformedHistory(line, `an event must be a map, not ${showEdn(form)}`);
  }
  const fields = new Map<string, Edn>();
  for (const [key, value] of map.entries) {
    const name = nameIn(key) ?? '';
    const local = name.slice(name.lastIndexOf('/') + 1);
    if (local === name || !fields.has(local)) fields.set(local, value);
  }
  if (fields.has('valid?') && !fields.has('type')) {
    throw new MalformedHistory(
      line,
      'this is a results file; use history.edn in the same directory',
    );
  }
  return fields;
}

/**
 * Normalizes field names written by other tools, such as `Type` (a Go struct field) or `":type"` (a keyword in JSON).
 */
export function normalizeName(word: string): string {
  return word.replace(/^:/, '').toLowerCase();
}

/** Returns the text of a keyword, string or symbol. */
export function nameIn(form: Edn | undefined): string | undefined {
  if (form?.kind === 'keyword') return form.name;
  if (form?.kind === 'string') return form.value;
  return form?.kind === 'atom' ? form.text : undefined;
}

/**
 * Returns an event field that must be one of a fixed set of keywords, such as `:type`.
 *
 * @throws MalformedHistory when the field is missing or not one of `allowed`
 */
export function keywordField<Word extends string>(
  fields: EventFields,
  name: string,
  allowed: readonly Word[],
  line: number,
): Word {
  const form = fields.get(name);
  if (form === undefined || form.kind === 'nil')
    throw new MalformedHistory(line, `missing :${name}`);
  const actual = normalizeName(nameIn(form) ?? '');
  const word = allowed.find((it) => it === actual);
  if (word !== undefined) return word;
  const choice = allowed.map((it) => `:${it}`).join(', ');
  throw new MalformedHistory(line, `:${name} is ${showEdn(form)}, not one of ${choice}`);
}

/**
 * Returns the `:process` field, a number or a name, or null if it is missing.
 *
 * @throws MalformedHistory when it is something else
 */
export function processIn(fields: EventFields, line: number): string | null {
  const form = fields.get('process');
  if (form === undefined || form.kind === 'nil') return null;
  const name = form.kind === 'integer' ? form.text : nameIn(form);
  if (name !== undefined) return name;
  throw new MalformedHistory(line, `:process is ${showEdn(form)}, neither a number nor a name`);
}

/**
 * Returns an integer field (`:index` or `:time`), or undefined if it is not an integer. The verdict does not depend on
 * these fields.
 */
export function integerField(fields: EventFields, name: string): number | undefined {
  const form = fields.get(name);
  return form?.kind === 'integer' ? Number(form.text) : undefined;
}

/** Formats a form for an error message, truncated if it is long. */
export function showEdn(form: Edn): string {
  const text = canonicalEdn(form);
  return text.length <= 40 ? text : `${text.slice(0, 39)}…`;
}
