/** Type-checks all seeded bugs in one compiler run, and makes copies of the repository that have one bug each. */

import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { repositoryFile } from '../../support/process.ts';
import type { Build } from './detector.ts';
import { mutate, type SeededBug } from './seeded-bug.ts';

const run = promisify(execFile);

/** `raft/reads.ts` with bug 3 is checked as `raft/reads.mutant-3.ts`. */
function nameOf({ file, number }: SeededBug): string {
  return file.replace(/\.ts$/, `.mutant-${number}.ts`);
}

/** A mutated file may have unused imports and variables, but must otherwise type-check. */
const configuration = {
  extends: './repository.json',
  compilerOptions: {
    rootDir: '.',
    noEmit: true,
    emitDeclarationOnly: false,
    declaration: false,
    isolatedDeclarations: false,
    noUnusedLocals: false,
    noUnusedParameters: false,
  },
  include: ['src', 'test'],
};

/** Leaves out the tools that the tests install. */
const isSource = (path: string): boolean => !/\/(node_modules|etcd\/bin)$/.test(path);

export class MutantBuilder {
  readonly #directory: string;
  #builds = 0;
  /** Unmodified builds that are free for reuse. */
  readonly #idle: Build[] = [];

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Applies the seeded bugs, and checks their types.
   *
   * @throws StaleBugError when a bug no longer applies to the source.
   * @throws Error with the compiler's output when a mutated file does not compile.
   */
  static async open(seededBugs: readonly SeededBug[]): Promise<MutantBuilder> {
    const directory = mkdtempSync(join(tmpdir(), 'museum-'));
    const builder = new MutantBuilder(directory);
    process.once('exit', () => builder.close());
    try {
      for (const folder of ['src', 'test', 'course', 'examples']) {
        cpSync(repositoryFile(folder), join(directory, folder), {
          recursive: true,
          filter: isSource,
        });
      }
      for (const bug of seededBugs) {
        const text = readFileSync(join(directory, 'src', bug.file), 'utf8');
        writeFileSync(join(directory, 'src', nameOf(bug)), mutate(bug, text));
      }
      await builder.#compile();
    } catch (error) {
      builder.close();
      throw error;
    }
    return builder;
  }

  async #compile(): Promise<void> {
    const at = (name: string): string => join(this.#directory, name);
    symlinkSync(repositoryFile('node_modules'), at('node_modules'));
    cpSync(repositoryFile('package.json'), at('package.json'));
    cpSync(repositoryFile('tsconfig.json'), at('repository.json'));
    writeFileSync(at('tsconfig.json'), JSON.stringify(configuration));
    const compiler = repositoryFile('node_modules/typescript/bin/tsc');
    const args = [compiler, '--project', this.#directory, '--pretty', 'false'];
    await run(process.execPath, args, { cwd: this.#directory }).catch(({ stdout }) => {
      throw new Error(`a seeded bug does not compile:\n${stdout}`);
    });
  }

  /** Calls `use` with a build that contains the given bug, or no bug if it is null. */
  async withBuild<T>(bug: SeededBug | null, use: (build: Build) => Promise<T>): Promise<T> {
    // Builds are reused, because copying all files takes longer than detecting a bug.
    const build = this.#idle.pop() ?? this.#makeBuild();
    const install = (name: string, file: string): void =>
      cpSync(join(this.#directory, 'src', name), join(build.directory, 'src', file));
    try {
      if (bug !== null) install(nameOf(bug), bug.file);
      return await use(build);
    } finally {
      if (bug !== null) install(bug.file, bug.file);
      this.#idle.push(build);
    }
  }

  #makeBuild(): Build {
    const directory = join(this.#directory, `build-${++this.#builds}`);
    for (const name of ['src', 'test', 'course', 'examples', 'bin', 'dist/browser', 'package.json'])
      cpSync(repositoryFile(name), join(directory, name), { recursive: true, filter: isSource });
    for (const name of ['docs', 'node_modules'])
      symlinkSync(repositoryFile(name), join(directory, name));
    return { directory };
  }

  close(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
