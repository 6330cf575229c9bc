/** Generates mutants: copies of a reference solution's source code with one small change each. */

/** A part of the source that can be mutated. */
export interface MutationSite {
  /** The kind of syntax to mutate. `identity` is an `==` or `!=` whose operands cannot be compared with `<` or `>`. */
  readonly kind:
    | 'word'
    | 'identity'
    | 'number'
    | 'string'
    | 'condition'
    | 'and-operand'
    | 'or-operand'
    | 'statement';
  /** The enclosing function or class, such as `Leader.advance`. */
  readonly scope: string;
  readonly start: number;
  readonly end: number;
}

/** A language's syntax for the code that mutants insert. */
export interface LanguageSyntax {
  readonly true: string;
  readonly false: string;
  readonly not: string;
  readonly emptyStatement: string;
  /** Matches a comment at the end of a line. */
  readonly comment: RegExp;
  /** The replacements for each operator or keyword. */
  readonly substitutions: { readonly [word: string]: readonly string[] };
}

export interface Mutant {
  /** A name without a line number, so that it survives moved lines: `Raft.onTick: if (now «>= → >» due) {`. */
  readonly name: string;
  readonly line: number;
  readonly source: string;
}

/** The operator mutations that TypeScript and Python share. */
export const commonSubstitutions: LanguageSyntax['substitutions'] = {
  '+': ['-'],
  '-': ['+'],
  '*': ['/', '+'],
  '/': ['*'],
  '+=': ['-=', '='],
  min: ['max'],
  max: ['min'],
};

/**
 * Returns the mutations of each comparison operator. Each changes the result for exactly one of a < b, a = b and a > b.
 */
export function comparisons(equal: string, unequal: string): LanguageSyntax['substitutions'] {
  return {
    '<': ['<=', unequal],
    '<=': ['<', equal],
    '>': ['>=', unequal],
    '>=': ['>', equal],
    [equal]: ['<=', '>=', unequal],
    [unequal]: ['<', '>', equal],
  };
}

export function mutantsOf(
  source: string,
  sites: readonly MutationSite[],
  syntax: LanguageSyntax,
): Mutant[] {
  const mutants = new Map<string, Mutant>();
  const uses = new Map<string, number>();
  for (const { kind, scope, start, end } of sites.toSorted((a, b) => a.start - b.start)) {
    const [before, text, after] = [
      source.slice(0, start),
      source.slice(start, end),
      source.slice(end),
    ];
    const left = before.slice(before.lastIndexOf('\n') + 1);
    const right = after.slice(0, after.indexOf('\n')).replace(syntax.comment, '');
    for (const replacement of replacements(kind, text, syntax)) {
      const mutated = before + replacement + after;
      if (mutated === source || mutants.has(mutated)) continue;
      const name = `${scope}: ${left}«${text} → ${replacement}»${right}`.replace(/\s+/g, ' ');
      const use = (uses.get(name) ?? 0) + 1;
      uses.set(name, use);
      mutants.set(mutated, {
        name: use === 1 ? name : `${name} (${use})`,
        line: before.split('\n').length,
        source: mutated,
      });
    }
  }
  return [...mutants.values()];
}

function replacements(
  kind: MutationSite['kind'],
  text: string,
  syntax: LanguageSyntax,
): readonly string[] {
  switch (kind) {
    case 'word':
      return syntax.substitutions[text] ?? [];
    case 'identity':
      return replacements('word', text, syntax).filter((word) => !/[<>]/.test(word));
    case 'number':
      return [Number(text) + 1, Number(text) - 1, 0].map(String);
    case 'string':
      // Skip strings with spaces, which are human-readable messages.
      return text.includes(' ') ? [] : ['"other"', ...replacements('word', text, syntax)];
    case 'condition':
      return [syntax.true, syntax.false, `(${syntax.not}(${text}))`];
    case 'and-operand':
      return [syntax.true];
    case 'or-operand':
      return [syntax.false];
    case 'statement':
      return [syntax.emptyStatement];
  }
}
