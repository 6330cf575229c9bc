/** Damage of a file, whichever part of the program has found it. */

/** A file has changed, was cut, is missing, or cannot be read. */
export interface FileDamage {
  /** The path of the file, and the position in it if that is known. */
  readonly where: string;
  /** What is wrong, as a sentence without its full stop. */
  readonly what: string;
}

const isDamage = (problem?: string): boolean => problem === 'damaged' || problem === 'missing';

/**
 * The damage that an error or one of its causes reports, or null. The errors of the log store and of the engine say
 * so in the same fields.
 */
export function damageOf(error: unknown): FileDamage | null {
  if (!(error instanceof Error)) return null;
  const { problem, where, what } = error as Partial<FileDamage> & { readonly problem?: string };
  if (isDamage(problem) && where !== undefined && what !== undefined) return { where, what };
  return damageOf(error.cause);
}

export const damageText = ({ where, what }: FileDamage): string => `${where} is damaged: ${what}`;

export const missingText = 'the file is missing';
export const changedText = 'it has changed since it was written';

/** The beginning of an error's message. */
export const problemText = (problem: string, where: string, what: string): string =>
  isDamage(problem) ? damageText({ where, what }) : `${where}: ${what}`;

/** A step of a check of files that are in use. */
export interface ScrubStep {
  /** How many bytes it has read. */
  readonly bytes: number;
  /** The damage of a file that it has written again from memory. */
  readonly repaired?: FileDamage;
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? '';

/** Whether the system says that a file's contents are lost. */
export const isUnreadable = (error: unknown): boolean =>
  ['EIO', 'EISDIR', 'EBADMSG', 'EUCLEAN'].includes(codeOf(error));

export const unreadableText = (error: unknown): string =>
  `the system cannot read it (${codeOf(error)})`;

/** How often such a read is tried before its file counts as damaged. */
export const readAttempts = 3;

/**
 * Reads a file that must exist. A failure that says nothing about the file, such as a limit, passes unchanged.
 *
 * @param damaged creates the error for a file that is missing, or that the system fails to read again and again
 */
export async function readingOrDamage<Result>(
  read: () => Promise<Result>,
  damaged: (problem: 'damaged' | 'missing', what: string) => Error,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (codeOf(error) === 'ENOENT') throw damaged('missing', missingText);
      if (!isUnreadable(error)) throw error;
      if (attempt === readAttempts) throw damaged('damaged', unreadableText(error));
    }
  }
}
