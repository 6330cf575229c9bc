/**
 * A JSON file format with a checksum. The files are valid JSON, and a stored file need not have a checksum.
 *
 * The file begins with `{"checksum":"…",` and a newline, and the checksum covers the rest. A tool such as jq keeps
 * the field but changes the layout, in which case the checksum is ignored.
 */

import { crc32c } from '../../../persistence/integrity/crc32c.ts';
import { corruptFile } from './text-files.ts';

const checksumPattern = /^\{"checksum":"(.*)",\n/;

const checksumOf = (text: string): string =>
  crc32c(Buffer.from(text)).toString(16).padStart(8, '0');

/** Serializes an object with a checksum. @param fields must not be empty */
export function stringifyWithChecksum(fields: object, indent = 0): string {
  const rest = `${JSON.stringify(fields, null, indent).slice(1).replace(/^\n/, '')}\n`;
  return `{"checksum":"${checksumOf(rest)}",\n${rest}`;
}

/**
 * Verifies the checksum of a file's contents, and parses them.
 *
 * @throws StoreRefusal when it is corrupt
 */
export function parseWithChecksum(
  path: string,
  text: string,
): { readonly [name: string]: unknown } {
  const [head, checksum] = checksumPattern.exec(text) ?? [];
  if (head !== undefined && checksum !== checksumOf(text.slice(head.length))) {
    throw corruptFile(path, 'its checksum is wrong');
  }
  try {
    const { checksum: _, ...fields } = JSON.parse(text);
    return fields;
  } catch {
    throw corruptFile(path, 'it is not valid JSON');
  }
}
