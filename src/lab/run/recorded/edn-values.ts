/** Helpers for reading EDN forms. */

import type { Edn } from '../../check/checker/edn.ts';

/** Strips tags. Clojure prints a record as a map tagged with its class name. */
export function stripTags(form: Edn): Edn {
  return form.kind === 'tagged' ? stripTags(form.form) : form;
}

/** The value at a path of keywords in nested maps, or undefined. */
export function formAt(form: Edn | undefined, ...path: readonly string[]): Edn | undefined {
  let here = form === undefined ? undefined : stripTags(form);
  for (const name of path) {
    if (here?.kind !== 'map') return undefined;
    const entry = here.entries.find(([key]) => key.kind === 'keyword' && key.name === name);
    here = entry === undefined ? undefined : stripTags(entry[1]);
  }
  return here;
}

export function isKeyword(form: Edn | undefined, name: string): boolean {
  return form?.kind === 'keyword' && form.name === name;
}

/** Converts an EDN form to a number. Returns undefined if it is not a finite number. */
export function numberIn(form: Edn | undefined): number | undefined {
  if (form?.kind !== 'integer' && form?.kind !== 'atom') return undefined;
  const value = Number(form.text);
  return Number.isFinite(value) ? value : undefined;
}

/** A string, or the name of a keyword; undefined for anything else. */
export function textIn(form: Edn | undefined): string | undefined {
  if (form?.kind === 'string') return form.value;
  return form?.kind === 'keyword' ? form.name : undefined;
}

/** The items of a list, a vector or a set; none for anything else. */
export function itemsIn(form: Edn | undefined): readonly Edn[] {
  return form?.kind === 'sequence' || form?.kind === 'set' ? form.items : [];
}
