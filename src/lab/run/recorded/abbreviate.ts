/**
 * Shortens Maelstrom's messages. Its logs and results contain Clojure data, which is unreadable when truncated, so long
 * bracketed groups are elided instead: `{:valid? false, :error-types (:lost-write), :lost-write {…}}`.
 */

const closingBrackets: { readonly [opening: string]: string } = { '{': '}', '[': ']', '(': ')' };

/** Length limits for nested bracketed groups, tried in order until the message fits. -1 elides every group. */
const groupLengthLimits = [200, 100, 50, 25, 0, -1];

/** Shortens `text` to at most `maxLength` characters. */
export function abbreviate(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const ends = groupEnds(text);
  let shown = '';
  for (const length of groupLengthLimits) {
    shown = elideLongGroups(text, ends, length, maxLength);
    if (shown.length <= maxLength) return shown;
  }
  // The text is too long even without its data, so truncate it.
  const end = shown.lastIndexOf(' ', maxLength - 2);
  return `${shown.slice(0, end < 0 ? maxLength - 2 : end)} …`;
}

/** Maps the offset of each opening bracket to the offset of its closing bracket. */
function groupEnds(text: string): ReadonlyMap<number, number> {
  const ends = new Map<number, number>();
  const open: number[] = [];
  let isQuoted = false;
  for (let at = 0; at < text.length; at++) {
    const character = text[at] ?? '';
    // Track quotes only inside brackets, because quotes in prose may be unbalanced.
    if (character === '"' && open.length > 0) isQuoted = !isQuoted;
    if (isQuoted) {
      if (character === '\\') at++;
    } else if (character in closingBrackets) open.push(at);
    else if (character === closingBrackets[text[open.at(-1) ?? at] ?? ''])
      ends.set(open.pop() ?? at, at);
  }
  for (const begin of open) ends.set(begin, text.length - 1);
  return ends;
}

/** Replaces long bracketed groups with an ellipsis. Stops once the result exceeds `maxLength` characters. */
function elideLongGroups(
  text: string,
  ends: ReadonlyMap<number, number>,
  groupLengthLimit: number,
  maxLength: number,
): string {
  let shown = '';
  let outerEnd = -1;
  for (let at = 0; at < text.length && shown.length <= maxLength; at++) {
    const character = text[at] ?? '';
    const end = ends.get(at);
    const canElide = at < outerEnd || groupLengthLimit < 0;
    if (end !== undefined && canElide && end - at >= groupLengthLimit) {
      shown += `${character}…${closingBrackets[character]}`;
      at = end;
      continue;
    }
    if (end !== undefined && !canElide) outerEnd = end;
    shown += character;
  }
  return shown;
}
