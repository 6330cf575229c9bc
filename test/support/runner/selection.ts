/** Chooses the files that a tier runs. `../tiers.ts` explains the tiers. */

/** The test tiers, named after the make targets that run them. */
export const tiers = ['test', 'integration', 'deep'] as const;

export type Tier = (typeof tiers)[number];

export interface TestFile {
  /** The file's path relative to test/, such as `raft/reads.test.ts`. */
  readonly path: string;
  readonly text: string;
}

export type Selection =
  | { readonly kind: 'files'; readonly paths: readonly string[] }
  | { readonly kind: 'refused'; readonly reason: string };

const tierOf = ({ path }: TestFile): Tier =>
  tiers.find((tier) => path.endsWith(`.${tier}.test.ts`)) ?? 'test';

function isRunBy(tier: Tier, file: TestFile): boolean {
  if (tier === 'deep' || tier === tierOf(file)) return true;
  return tier === 'integration' && tierOf(file) === 'test' && /\bintegrationTest\b/.test(file.text);
}

/** Whether `name` selects a test file. It can be a bare name, or a path starting with test/ or src/. */
function isNamedBy(name: string, { path }: TestFile): boolean {
  const suffix = /(\.(integration|deep))?(\.test)?(\.[jt]s)?\/?$/;
  const prefix = name.replace(/^(\.\/)?(test|src)\//, '').replace(suffix, '');
  return path.startsWith(`${prefix}/`) || path.replace(suffix, '') === prefix;
}

/** Selects a tier's test files. If `only` is not empty, it restricts them to the given folders and files. */
export function select(tier: Tier, only: readonly string[], all: readonly TestFile[]): Selection {
  for (const name of only) {
    const named = all.filter((file) => isNamedBy(name, file));
    if (named.some((file) => isRunBy(tier, file))) continue;
    const other = tiers.find((other) => named.some((file) => isRunBy(other, file)));
    const reason =
      other === undefined
        ? `test/ has no folder or file of tests named ${name}. Examples: ONLY=raft, ONLY=raft/reads`
        : `\`make ${tier}\` has no tests in ${name}. Run \`make ${other} ONLY=${name}\``;
    return { kind: 'refused', reason };
  }
  const paths = all
    .filter((file) => isRunBy(tier, file))
    .filter((file) => only.length === 0 || only.some((name) => isNamedBy(name, file)))
    .map(({ path }) => path);
  return { kind: 'files', paths };
}

/** Splits files into batches that run one after another. A file whose header has the tag `@alone` gets its own. */
export function batchesOf(files: readonly TestFile[]): TestFile[][] {
  const isAlone = ({ text }: TestFile): boolean => /^ \* @alone\b/m.test(text);
  const together = files.filter((file) => !isAlone(file));
  const batches = [together, ...files.filter(isAlone).map((file) => [file])];
  return batches.filter((batch) => batch.length > 0);
}
