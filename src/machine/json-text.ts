/**
 * Examines a JSON text without parsing it. `JSON.parse` needs up to 70 bytes of memory for each byte of a text, so a
 * limit on the text's shape must be checked first. The text need not be valid.
 */

export interface JsonLimits {
  /** The maximum nesting depth of arrays and objects. */
  readonly depth: number;
  /** The maximum number of arrays and objects. */
  readonly containers: number;
}

const codes = { quote: 0x22, backslash: 0x5c, '[': 0x5b, ']': 0x5d, '{': 0x7b, '}': 0x7d } as const;

const opens = (code: number): boolean => code === codes['['] || code === codes['{'];
const closes = (code: number): boolean => code === codes[']'] || code === codes['}'];

/** Describes the limit that a text exceeds, such as `nested more than 500 levels deep`. Null if there is none. */
export function exceededLimit(text: string, limits: JsonLimits): string | null {
  if (hasFewBrackets(text, Math.min(limits.depth, limits.containers))) return null;
  let depth = 0;
  let containers = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === codes.quote) at = endOfString(text, at);
    else if (closes(code)) depth--;
    else if (opens(code)) {
      if (++depth > limits.depth) return `nested more than ${limits.depth} levels deep`;
      if (++containers > limits.containers)
        return `made of more than ${limits.containers} arrays and objects`;
    }
  }
  return null;
}

/** A quick pre-check: whether a text cannot have more than `max` arrays and objects. */
function hasFewBrackets(text: string, max: number): boolean {
  // Each array or object takes two characters.
  if (text.length <= 2 * max) return true;
  let count = 0;
  for (const bracket of '[{') {
    for (let at = text.indexOf(bracket); at !== -1; at = text.indexOf(bracket, at + 1))
      if (++count > max) return false;
  }
  return true;
}

/** The position of the quote that ends the string at `start`, or the text's length if there is none. */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at !== -1; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(at - 1 - backslashes) === codes.backslash) backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

/** An outline leaves out longer strings, and is itself at most `maxOutlineLength` characters long. */
const maxOutlinedString = 4096;
const maxOutlineLength = 64 * 1024;

/**
 * Shortens a long text to its outer `levels` of arrays and objects. Deeper ones, and long strings, become `null`. Returns
 * null if the result is still long.
 */
export function outlineOf(text: string, levels: number): string | null {
  if (text.length <= maxOutlineLength) return text;
  let outline = '';
  let depth = 0;
  for (let at = 0; at < text.length && outline.length <= maxOutlineLength; at++) {
    const start = at;
    const code = text.charCodeAt(at);
    if (code === codes.quote) at = endOfString(text, at);
    if (opens(code) && ++depth === levels + 1) outline += 'null';
    if (depth <= levels)
      outline += at - start > maxOutlinedString ? 'null' : text.slice(start, at + 1);
    if (closes(code)) depth--;
  }
  return outline.length <= maxOutlineLength ? outline : null;
}
