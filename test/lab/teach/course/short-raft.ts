/** Runs the reference solution, course/raft.ts, inside the test process, optionally with source patches. */

import { readFileSync } from 'node:fs';
import { transformSync } from 'esbuild';
import { connect } from '../../../../course/skeletons/typescript/wire.ts';
import type { Message } from '../../../../src/lab/check/wire/violation.ts';
import { RuleViolation } from '../../../../src/lab/check/wire/violation.ts';
import { keepRunning } from '../../../../src/lab/check/wire/wire-rules.ts';
import { WireValidator } from '../../../../src/lab/check/wire/wire-validator.ts';
import type { NodeProcess, Program } from '../../../../src/lab/teach/course/program.ts';
import { repositoryFile } from '../../../support/process.ts';
import { withoutComments } from '../../../support/without-comments.ts';

/** A string that occurs exactly once in the source, and its replacement. */
export type Replacement = readonly [find: string, replace: string];

export const before = (find: string, added: string): Replacement => [find, `${added}\n${find}`];
export const after = (find: string, added: string): Replacement => [find, `${find}\n${added}`];

type NodeFactory = Parameters<typeof connect>[0];

/**
 * Returns the source of course/raft.ts with these replacements applied. They match only code, so that rewording a
 * comment cannot break them.
 *
 * @throws Error if a string to replace does not occur exactly once
 */
export function shortRaftSource(replacements: readonly Replacement[] = []): string {
  let source = withoutComments(readFileSync(repositoryFile('course/raft.ts'), 'utf8'));
  for (const [find, replace] of replacements) {
    const count = source.split(find).length - 1;
    if (count !== 1)
      throw new Error(`expected 1 match in course/raft.ts, found ${count}:\n${find}`);
    source = source.replace(find, () => replace);
  }
  return source;
}

/** Returns course/raft.ts with these patches applied, as an in-process program. The patches are not type-checked. */
export function shortRaft(replacements: readonly Replacement[] = []): Program {
  return programOf(shortRaftSource(replacements));
}

/** Compiles TypeScript source into an in-process program. The source may import only the skeleton's `run`. */
export function programOf(source: string): Program {
  const { code } = transformSync(source, { loader: 'ts', format: 'cjs', target: 'node26' });
  const factories: NodeFactory[] = [];
  new Function('require', 'module', code)(
    () => ({ run: (it: NodeFactory) => factories.push(it) }),
    {},
  );
  const [create] = factories;
  if (create === undefined) throw new Error('the program does not call `run`');
  return programFrom(create);
}

/** Creates an in-process program from a node factory, the callback that a solution passes to the skeleton's `run`. */
export function programFrom(create: NodeFactory): Program {
  return { start: () => start(create) };
}

/** Wraps a program so that its nodes receive different random seeds for each `round`. Round 0 keeps the seeds. */
export function reseeded(program: Program, round: number): Program {
  const change = ({ body, ...envelope }: Message): Message => ({
    ...envelope,
    body:
      body.type === 'init'
        ? { ...body, seed: (Number(body['seed']) + round * 7919) % 2 ** 31 }
        : body,
  });
  return {
    start() {
      const process = program.start();
      return { ...process, deliver: (messages) => process.deliver(messages.map(change)) };
    },
  };
}

function start(create: NodeFactory): NodeProcess {
  const validator = new WireValidator();
  const lines: string[] = [];
  // Let patched programs send a raw message, including its `src`, which the skeleton's API does not allow.
  const emit = (message: Message): number => lines.push(JSON.stringify(message));
  const receive = connect(
    (wire) => create(Object.assign(wire, { emit })),
    (line) => lines.push(line),
  );
  const handle = (message: Message): Message[] => {
    validator.recordInput(message);
    try {
      receive(JSON.stringify(message));
    } catch (error) {
      throw new RuleViolation(keepRunning, 'the node keeps reading its input', `it threw ${error}`);
    }
    return lines.splice(0).map((line) => validator.read(line));
  };
  return { deliver: async (messages) => messages.map(handle), stop: async () => {} };
}
