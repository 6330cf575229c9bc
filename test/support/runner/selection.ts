/** Chooses the files that a tier runs. `../tiers.ts` explains the tiers. */

/** Named after the targets of the Makefile that run them. */
export const tiers = ['test', 'integration', 'deep'] as const;

export type Tier = (typeof tiers)[number];

export interface TestFile {
  /** Below test/: `raft/reads.test.ts`. */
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

/** Accepts a folder or a file as a shell completes it, below test/, src/ or dist/test/, or by its bare name. */
function isNamedBy(name: string, { path }: TestFile): boolean {
  const ending = /(\.(integration|deep))?(\.test)?(\.[jt]s)?\/?$/;
  const place = name.replace(/^(\.\/)?(dist\/)?(test|src)\//, '').replace(ending, '');
  return path.startsWith(`${place}/`) || path.replace(ending, '') === place;
}

/** @param only folders and files; without any, the whole tier is meant */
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
