/** Runs in a build: executes the named crash tests, or all, and prints the failures as JSON. */

import { fileStoreCases } from '../../../persistence/file-store-cases.ts';

const print = (problem: string | null): void => void process.stdout.write(JSON.stringify(problem));

let current = '';
// An unexpected failure of the store also counts as a detection, even if no caller awaits it.
process.once('uncaughtException', (error) => {
  print(`${current}: ${firstLine(error)}`);
  process.exit(0);
});

async function problemIn(names: readonly string[]): Promise<string | null> {
  for (const { name, run } of fileStoreCases) {
    if (names.length > 0 && !names.includes(name)) continue;
    current = name;
    const problem = await run().then(() => null, firstLine);
    if (problem !== null) return `${name}: ${problem}`;
  }
  return null;
}

function firstLine({ message }: Error): string {
  return message.split('\n')[0] ?? '';
}

print(await problemIn(process.argv.slice(2)));
