/** Keys as fields of a log line. */

import { isUtf8 } from 'node:buffer';

/** A key or a range. Keys that are not valid UTF-8 use the `Base64` fields. */
export interface KeyFields {
  key?: string;
  keyBase64?: string;
  rangeEnd?: string;
  rangeEndBase64?: string;
  /** Set if the key or the range end was truncated. */
  isCut?: true;
}

/** Longer keys and names are truncated. */
export const maxNameLength = 4096;

/** Converts a key or range, given as byte strings, to log fields. An empty `rangeEnd` means a single key. */
export function keyFields(key: string, rangeEnd = ''): KeyFields {
  const fields: KeyFields = {};
  add(fields, 'key', key);
  if (rangeEnd !== '') add(fields, 'rangeEnd', rangeEnd);
  return fields;
}

function add(fields: KeyFields, name: 'key' | 'rangeEnd', whole: string): void {
  const key = whole.slice(0, maxNameLength);
  if (/[\x80-\xff]/.test(key)) {
    const bytes = Buffer.from(key, 'latin1');
    if (isUtf8(bytes)) fields[name] = bytes.toString();
    else fields[`${name}Base64`] = bytes.toString('base64');
  } else fields[name] = key;
  if (key !== whole) fields.isCut = true;
}
