/** Formats values for reports. */

/** Only this many trailing elements of a list are printed, because lists differ at their ends. */
const maxShownElements = 8;

/** Longer strings are truncated. */
const maxShownCharacters = 40;

export function showText(text: string): string {
  return text.length <= maxShownCharacters ? text : `${text.slice(0, maxShownCharacters - 1)}…`;
}

export function showVersion(version: string | null): string {
  return version === null ? 'nothing' : showText(version);
}

/** Formats a list as `[1 2 3]`, or as `[… 8 9 10]` if it is long. */
export function showList(elements: readonly string[]): string {
  const shown = elements.slice(-maxShownElements).map(showText);
  return `[${[...(shown.length < elements.length ? ['…'] : []), ...shown].join(' ')}]`;
}
