/** The parts of `make deep`. Each test file belongs to exactly one. test/README.md has their times. */

/** A file belongs to the first part whose pattern matches its path below test/. */
const patterns = {
  mutants: /^lab\/teach\/course\/mutants\//,
  mistakes: /^lab\/teach\/course\/blame/,
  course: /^lab\/teach\//,
  simulation: /^(lab\/simulate|rigs\/\w+-simulator)\//,
  lab: /^(lab|rigs)\//,
  museum: /^search\/museum\//,
  store: /^store\//,
  system: /^(system|docs)\//,
  core: /^/,
};

export const parts: readonly string[] = Object.keys(patterns);

export function partOf(path: string): string | undefined {
  return Object.entries(patterns).find(([, pattern]) => pattern.test(path))?.[0];
}
