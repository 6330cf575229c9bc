/** Runs shell commands as a reader would from the repository root, and captures their output. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hangMs, repositoryFile } from '../../support/process.ts';

/** A temporary directory that mirrors the repository. Files written to it are deleted on close. */
export class Shell {
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'guide-'));

  constructor() {
    const names = readdirSync(repositoryFile('.')).filter((name) => name !== 'store');
    for (const name of names) symlinkSync(repositoryFile(name), join(this.#directory, name));
  }

  /** Runs each `$ COMMAND` line, and returns it followed by its stdout and stderr. */
  run(block: readonly string[]): readonly string[] {
    const commands = block.filter((line) => line.startsWith('$ '));
    if (commands.length === 0)
      throw new Error('the block has no command: no line begins with "$ "');
    return commands.flatMap((line) => [line, ...this.#outputOf(line.slice(2))]);
  }

  #outputOf(command: string): readonly string[] {
    const script = `exec 2>&1\n${command}\ntrue`;
    const output = execFileSync('sh', ['-c', script], {
      cwd: this.#directory,
      timeout: hangMs,
      encoding: 'utf8',
    }).replace(/\n$/, '');
    return output === '' ? [] : output.split('\n').map((line) => line.trimEnd());
  }

  close(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
