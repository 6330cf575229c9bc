/** Damage of a file, whichever part of the program has found it. */

/** A file has changed, was cut, is missing, or cannot be read. */
export interface FileDamage {
  /** The path of the file, and the position in it if that is known. */
  readonly where: string;
  /** What is wrong, as a sentence without its full stop. */
  readonly what: string;
}

/**
 * The damage that an error or one of its causes reports, or null. The errors of the log store and of the engine say
 * so in the same fields.
 */
export function damageOf(error: unknown): FileDamage | null {
  if (!(error instanceof Error)) return null;
  const { problem, where, what } = error as Partial<FileDamage> & { readonly problem?: string };
  const isDamage = problem === 'damaged' || problem === 'missing';
  if (isDamage && where !== undefined && what !== undefined) return { where, what };
  return damageOf(error.cause);
}

export const damageText = ({ where, what }: FileDamage): string => `${where} is damaged: ${what}`;
