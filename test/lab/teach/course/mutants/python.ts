/** Mutation testing of course/raft.py. sites.py finds the locations to mutate, and host.py runs the mutants. */

import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RuleViolation } from '../../../../../src/lab/check/wire/violation.ts';
import { keepRunning } from '../../../../../src/lab/check/wire/wire-rules.ts';
import { WireValidator } from '../../../../../src/lab/check/wire/wire-validator.ts';
import type { NodeProcess } from '../../../../../src/lab/teach/course/program.ts';
import type { Failure, Stage } from '../../../../../src/lab/teach/course/stage.ts';
import { stages } from '../../../../../src/lab/teach/course/stages.ts';
import { repositoryFile } from '../../../../support/process.ts';
import { commonSubstitutions, comparisons, type LanguageSyntax, mutantsOf } from './mutants.ts';
import type { Host, Solution } from './solution.ts';

const syntax: LanguageSyntax = {
  true: 'True',
  false: 'False',
  not: 'not ',
  emptyStatement: 'pass',
  comment: / {2}# .*/,
  substitutions: {
    ...commonSubstitutions,
    ...comparisons('==', '!='),
    and: ['or'],
    or: ['and'],
    '//': ['*', '/'],
    True: ['False'],
    False: ['True'],
  },
};

const script = (name: string): string => repositoryFile(`test/lab/teach/course/mutants/${name}`);

export const python: Solution = {
  file: 'raft.py',
  stages,
  mutants(input) {
    const sites = execFileSync('python3', [script('sites.py')], { input, encoding: 'utf8' });
    return mutantsOf(input, JSON.parse(sites), syntax);
  },
  host: () => new PythonHost(),
};

/** The node's output lines for each input message, or an error message if the node crashed. */
type Output = string[][] | string;

class PythonHost implements Host {
  readonly #call = startHost();
  /** Collects concurrent deliveries to a cluster's nodes, so that they can be sent to host.py in one call. */
  readonly #batch: [node: number, messages: string][] = [];
  #outputs = Promise.resolve<Output[]>([]);
  #lastNode = 0;

  load(source: string): void {
    this.#call('load', source);
  }

  /**
   * Grades the loaded program. As a shortcut, first replays recorded passing runs: grading is deterministic, so a
   * program that produces identical output also passes.
   */
  async check(stage: Stage): Promise<Failure | null> {
    if (this.#call('repeats_a_pass', stage.number)) return null;
    const failure = await stage.check({ start: () => this.#start() });
    if (failure === null) this.#call('keep_pass', stage.number);
    return failure;
  }

  #start(): NodeProcess {
    const node = ++this.#lastNode;
    const check = new WireValidator();
    return {
      deliver: async (messages) => {
        for (const message of messages) check.recordInput(message);
        const output = await this.#deliver(node, JSON.stringify(messages));
        if (typeof output === 'string') {
          throw new RuleViolation(
            keepRunning,
            'the node keeps reading its input',
            `it raised ${output}`,
          );
        }
        return output.map((lines) => lines.map((line) => check.read(line)));
      },
      stop: async () => {},
    };
  }

  async #deliver(node: number, messages: string): Promise<Output> {
    const at = this.#batch.push([node, messages]) - 1;
    if (at === 0) {
      this.#outputs = Promise.resolve().then(() => this.#call('deliver', this.#batch.splice(0)));
    }
    return (await this.#outputs)[at] ?? [];
  }
}

/**
 * Starts host.py, and returns a function that calls its methods. The process exits when this thread does. Calls use
 * blocking I/O on named pipes, which is twice as fast as streams.
 */
function startHost(): <Result>(method: string, ...args: unknown[]) => Result {
  const directory = mkdtempSync(join(tmpdir(), 'course-mutants-'));
  execFileSync('mkfifo', ['in', 'out'], { cwd: directory });
  const args = [script('host.py'), repositoryFile('course/raft.py')];
  spawn('sh', ['-c', 'exec python3 "$1" "$2" < "$0/in" > "$0/out"', directory, ...args], {
    env: { ...process.env, PYTHONHASHSEED: '0' },
    stdio: 'inherit',
  });
  const input = openSync(join(directory, 'in'), 'w');
  const output = openSync(join(directory, 'out'), 'r');
  rmSync(directory, { recursive: true });
  const buffer = Buffer.alloc(65_536);
  return (...request) => {
    writeSync(input, `${JSON.stringify(request)}\n`);
    let line = '';
    while (!line.endsWith('\n')) {
      const length = readSync(output, buffer);
      if (length === 0) throw new Error('host.py exited unexpectedly');
      line += buffer.toString('ascii', 0, length);
    }
    return JSON.parse(line);
  };
}
