/** Compiles all seeded bugs in one compiler run. Each mutated file is placed next to its original. */

import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { repositoryFile } from '../../support/process.ts';
import type { Build } from './detector.ts';
import { mutate, type SeededBug } from './seeded-bug.ts';

const run = promisify(execFile);

/** `raft/reads.ts` with bug 3 is compiled as `raft/reads.mutant-3.ts`. */
function nameOf({ file, number }: SeededBug, extension: string): string {
  return file.replace(/\.ts$/, `.mutant-${number}${extension}`);
}

/** A mutated file may have unused imports and variables, but must otherwise type-check. */
const configuration = {
  extends: './repository.json',
  compilerOptions: {
    rootDir: '.',
    outDir: 'dist',
    declaration: false,
    isolatedDeclarations: false,
    noUnusedLocals: false,
    noUnusedParameters: false,
  },
  include: ['src', 'test'],
};

export class MutantBuilder {
  readonly #directory: string;
  #builds = 0;
  /** Unmodified builds that are free for reuse. */
  readonly #idle: Build[] = [];

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Compiles the project and the seeded bugs.
   *
   * @throws StaleBugError when a bug no longer applies to the source.
   * @throws Error with the compiler's output when a mutated file does not compile.
   */
  static async open(seededBugs: readonly SeededBug[]): Promise<MutantBuilder> {
    const directory = mkdtempSync(join(tmpdir(), 'museum-'));
    const builder = new MutantBuilder(directory);
    process.once('exit', () => builder.close());
    try {
      for (const folder of ['src', 'test', 'course']) {
        cpSync(repositoryFile(folder), join(directory, folder), { recursive: true });
      }
      for (const bug of seededBugs) {
        const text = readFileSync(join(directory, 'src', bug.file), 'utf8');
        writeFileSync(join(directory, 'src', nameOf(bug, '.ts')), mutate(bug, text));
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
      cpSync(join(this.#directory, 'dist/src', name), join(build.directory, 'dist/src', file));
    const file = bug?.file.replace(/\.ts$/, '.js') ?? null;
    try {
      if (bug !== null && file !== null) install(nameOf(bug, '.js'), file);
      return await use(build);
    } finally {
      if (file !== null) install(file, file);
      this.#idle.push(build);
    }
  }

  #makeBuild(): Build {
    const directory = join(this.#directory, `build-${++this.#builds}`);
    cpSync(join(this.#directory, 'dist'), join(directory, 'dist'), {
      recursive: true,
      filter: (path) => !path.includes('.mutant-'),
    });
    // Browser scripts have a separate build step, so they are copied from the repository.
    const scripts = ['lab/show', 'observe'].map((folder) => `dist/src/${folder}/pages/browser`);
    for (const name of ['package.json', 'bin', ...scripts]) {
      cpSync(repositoryFile(name), join(directory, name), { recursive: true });
    }
    // Not bundled, so that a changed file takes effect.
    mkdirSync(join(directory, 'dist/programs'));
    for (const [program, file] of [
      ['raftwright.js', 'main'],
      ['raft-node.js', 'maelstrom/cli/raft-node'],
      ['member-thread.mjs', 'store/thread/main'],
    ]) {
      const text = `export * from '../src/${file}.js';\n`;
      writeFileSync(join(directory, `dist/programs/${program}`), text);
    }
    for (const name of ['src', 'test', 'docs', 'course']) {
      symlinkSync(repositoryFile(name), join(directory, name));
    }
    return { directory };
  }

  close(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
