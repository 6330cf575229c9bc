/**
 * Converts an EDN event's fields to JSON: `[[:r 1 nil] [:w 1 "a"]]` is `[[":r",1,null],[":w",1,"a"]]`.
 * Within a value, keywords keep their colon: `:a` and `"a"` are different values.
 */

import { ExactNumber, type Json } from '../../../machine/json.ts';
import { canonicalEdn, type Edn } from '../../check/checker/edn.ts';
import type { EdnEvent } from '../../check/checker/edn-events.ts';
import { fieldsOf } from '../../check/checker/event-fields.ts';

export type EventFields = { readonly [name: string]: Json };

/**
 * Converts an EDN event's fields to JSON values.
 *
 * @throws MalformedHistory when the form is not an event
 */
export function fieldsOfEdn(event: EdnEvent): EventFields {
  const fields: { [name: string]: Json } = {};
  for (const [name, form] of fieldsOf(event)) {
    fields[name] = form.kind === 'keyword' && name !== 'value' ? form.name : valueIn(form);
  }
  if (fields['final?'] === true) fields['final'] = true;
  return fields;
}

function valueIn(form: Edn): Json {
  switch (form.kind) {
    case 'nil':
      return null;
    case 'string':
      return form.value;
    case 'keyword':
      return `:${form.name}`;
    case 'integer':
    case 'atom':
      return atomOf(form.text);
    case 'tagged':
      return valueIn(form.form);
    case 'sequence':
    case 'set':
      return form.items.map(valueIn);
    case 'map':
      return Object.fromEntries(form.entries.map(([key, it]) => [nameOf(key), valueIn(it)]));
  }
}

function atomOf(text: string): Json {
  if (text === 'true' || text === 'false') return text === 'true';
  const number = Number(text);
  if (String(number) === text) return number;
  return /^-?(0|[1-9]\d*)(\.\d+)?(e-?\d+)?$/.test(text) ? new ExactNumber(text) : text;
}

function nameOf(form: Edn): string {
  if (form.kind === 'keyword') return form.name;
  return form.kind === 'string' ? form.value : canonicalEdn(form);
}
