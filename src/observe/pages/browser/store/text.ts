/** Formats user-supplied bytes and names for display. A byte string is a string with one character per byte. */

/** Matches a well-formed multi-byte UTF-8 sequence (RFC 3629, section 4), or else a single non-ASCII byte. */
const character =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2})|[\x80-\xff]/g;

/** Characters that cannot be seen, or that change the direction of the text around them. */
const hidden = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const escapeBytes = (bytes: string): string =>
  Array.from(bytes, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');

export const utf8Of = (text: string): string =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');

const decodeUtf8 = (bytes: string): string =>
  bytes.replace(character, (all, valid?: string) =>
    valid === undefined
      ? escapeBytes(all)
      : decodeURIComponent(escapeBytes(all).replaceAll('\\x', '%')),
  );

/** Replaces invisible characters with byte escapes such as `\x1b`. */
export const escapeInvisible = (text: string): string =>
  text.replace(hidden, (one) => escapeBytes(utf8Of(one)));

/** Formats a key for display. `keyOf` is the inverse. */
export const keyText = (key: string): string =>
  escapeInvisible(decodeUtf8(key.replaceAll('\\', '\\\\')));

/** Converts text that the user entered to a key, decoding the escapes `\\` and `\xNN`. */
export const keyOf = (text: string): string =>
  utf8Of(text).replace(/\\(?:\\|x([\da-f]{2}))/gi, (_, digits?: string) =>
    digits === undefined ? '\\' : String.fromCharCode(Number.parseInt(digits, 16)),
  );

/** Like `keyText`, but elides the middle of a long key. */
export const shortKeyText = (key: string): string =>
  key.length <= 300 ? keyText(key) : `${keyText(key.slice(0, 200))}…${keyText(key.slice(-60))}`;

/** Formats the first bytes of a value for display, preserving newlines and tabs. */
export function valueText(start: string, totalBytes: number): string {
  const isTruncated = start.length < totalBytes;
  const whole = isTruncated ? start.replace(/[\xc2-\xf4][\x80-\xbf]{0,2}$/, '') : start;
  return decodeUtf8(whole).replace(/[^\n\t]+/g, escapeInvisible) + (isTruncated ? '…' : '');
}

/** The id of a member or a lease, as etcdctl prints it. */
export const idText = (id = '0'): string => BigInt(id).toString(16);
