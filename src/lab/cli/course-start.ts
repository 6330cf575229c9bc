/** `raftwright course start`: writes a skeleton, and prints the first task. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { messageOf } from '../../common/message-of.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import { cliCommand, pagePath } from '../teach/course/files.ts';
import { copySkeleton, type Skeleton, skeletons } from '../teach/course/skeletons.ts';

export function startCourse(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: { language: { type: 'string', short: 'l' } },
  });
  const [directory = '', ...more] = positionals;
  if (directory === '' || more.length > 0) {
    throw new UsageError('start takes one directory: course start my-raft --language python');
  }
  const skeleton = skeletonOf(values.language);
  copy(skeleton, directory);
  const studentFile = join(directory, skeleton.nodeFile);
  const task = pagePath('course/01-a-single-node.md');
  const paragraphs = [
    `Write your Raft in ${studentFile}. ${skeleton.wireFile} in the same directory handles input and output, and passes stage 0.`,
    taskOf(task),
    `This task:     ${task}\nThe messages:  ${pagePath('course/wire.md')}\nThe course:    ${pagePath('course/README.md')}`,
    `Check your program with: ${cliCommand()} course check ${shellQuote(studentFile)}`,
  ];
  print(paragraphs.join('\n\n'));
  return exitStatus.valid;
}

function skeletonOf(name: string | undefined): Skeleton {
  const requested = name?.toLowerCase() ?? '';
  const found = skeletons.find((it) => it.language === requested || it.aliases.includes(requested));
  if (found !== undefined) return found;
  const languages = skeletons.map(({ language }) => language).join(', ');
  const problem =
    name === undefined ? '--language is missing' : `no skeleton for language "${name}"`;
  throw new UsageError(
    `${problem}. Available skeletons: ${languages}.\nAny other language works, too: see ${pagePath('course/other-languages.md')}`,
  );
}

function copy(skeleton: Skeleton, directory: string): void {
  let existing: readonly string[];
  try {
    existing = copySkeleton(skeleton, directory);
  } catch (error) {
    throw new UsageError(`cannot write the skeleton to ${directory}: ${messageOf(error)}`);
  }
  if (existing.length === 0) return;
  throw new UsageError(
    `nothing was written, because it would overwrite ${existing.join(', ')}. Choose another directory.`,
  );
}

/** Returns a stage page up to its "Read" section, without Markdown heading and link syntax. */
function taskOf(page: string): string {
  const [task = ''] = readFileSync(page, 'utf8').split('\n## Read');
  return task
    .replaceAll(/^#+ /gm, '')
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .trimEnd();
}
