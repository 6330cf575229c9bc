/** `raftwright course`: write Raft yourself, with a grader that explains. */

import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { pagePath } from '../teach/course/files.ts';
import { checkCourse } from './course-check.ts';
import { startCourse } from './course-start.ts';

const help =
  (): string => `Usage: raftwright course start DIR --language python|javascript|typescript|go
       raftwright course check [PROGRAM] [flags]
       raftwright course check [flags] -- COMMAND ARGUMENT...

Write Raft yourself, in any language. start writes a skeleton that has only the input and output,
and overwrites no file. check runs the stages up to the first that fails, and
explains that failure. The course begins at ${pagePath('course/README.md')}

PROGRAM is a .py, .js, .mjs, .ts, .go or .jar file, an executable, or a directory with such a file
named node, main or raft; default: the current directory.

      --stage N               check only this stage
      --up-to N               check stages 0 to N
      --extras                check the extras, too
      --hint [N]              after a failure, show its first N hints; default: 1
      --stderr                show what the program writes to stderr
      --seed N, --seeds A..B  the runs of the whole cluster in stage 12
      --diagram FILE          the diagram of a failure; default: store/course/stage-NN.html
      --hang-timeout SECONDS  the real time that one message may take; default: 30

Exit status: 0 all stages that were asked for pass, 1 one fails, 254 the command line is wrong, or
the program cannot be compiled or started.
`;

export function courseCommand(args: readonly string[]): Promise<number> | number {
  const [action, ...rest] = args;
  const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  if (action === 'help' || own.includes('--help') || own.includes('-h')) {
    process.stdout.write(help());
    return exitStatus.valid;
  }
  if (action === 'start') return startCourse(rest);
  if (action === 'check') return checkCourse(rest);
  throw new UsageError(`the first word must be start or check\n${help().trimEnd()}`);
}
