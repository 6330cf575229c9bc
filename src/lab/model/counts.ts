/** Formats counts in reports and verdicts. */

export function plural(count: number, noun: string): string {
  return `${formatThousands(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Separates thousands with a narrow no-break space. */
export function formatThousands(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+(?!\d))/g, '\u202f');
}
