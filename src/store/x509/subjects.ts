/** Reads the distinguished names of subjects and issuers, such as `O=Example, CN=db`. */

import { isAscii, isUtf8 } from 'node:buffer';
import { type DerValue, ensureWellFormed, identifierOf, partsOf, tags } from './der.ts';

/** Returns the common names in a distinguished name. @throws Error if Go's crypto/x509 would fail to parse the name */
export function commonNamesOf(name: DerValue | undefined): string[] {
  const commonNames: string[] = [];
  for (const attribute of partsOf(name).flatMap((set) => partsOf(set, tags.set))) {
    const [type, value] = partsOf(attribute);
    ensureWellFormed(value !== undefined);
    const text = textOf(value);
    if (text === null)
      throw new Error('has a name whose characters are not valid for their ASN.1 type');
    if (identifierOf(type) === '2.5.4.3') commonNames.push(text);
  }
  return commonNames;
}

const types = { utf8: 12, numeric: 18, printable: 19, teletex: 20, ascii: 22, utf16: 30 } as const;

function textOf({ tag, body }: DerValue): string | null {
  const text = body.toString('latin1');
  switch (tag) {
    case types.utf8:
      return isUtf8(body) ? body.toString() : null;
    case types.numeric:
      return /^[\d ]*$/.test(text) ? text : null;
    case types.printable:
      return /^[a-z\d &-/:=?]*$/i.test(text) ? text : null;
    case types.teletex:
      return text;
    case types.ascii:
      return isAscii(body) ? text : null;
    case types.utf16: {
      if (body.length % 2 !== 0) return null;
      const wide = Buffer.from(body).swap16().toString('utf16le').replace(/\0$/, '');
      return /[\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]/.test(wide) ? null : wide;
    }
    default:
      return null;
  }
}
