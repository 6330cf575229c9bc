/** Formats values for reports. */

/** Only this many trailing elements of a list are printed, because lists differ at their ends. */
const shownElements = 8;

/** Longer strings are truncated. */
const shownCharacters = 40;

export function showText(text: string): string {
  return text.length <= shownCharacters ? text : `${text.slice(0, shownCharacters - 1)}…`;
}

export function showVersion(version: string | null): string {
  return version === null ? 'nothing' : showText(version);
}

/** Formats a list as `[1 2 3]`, or as `[… 8 9 10]` if it is long. */
export function showList(elements: readonly string[]): string {
  const shown = elements.slice(-shownElements).map(showText);
  return `[${[...(shown.length < elements.length ? ['…'] : []), ...shown].join(' ')}]`;
}
