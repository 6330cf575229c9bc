/** `raftwright course`: creates starter code for a student's Raft implementation, and grades the implementation. */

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
      --extras                also check the optional stages 13 and 14
      --hint [N]              after a failure, show its first N hints; default: 1
      --stderr                show what the program writes to stderr
      --seed N, --seeds A..B  random seeds for the cluster runs of stage 12
      --diagram FILE          where to write the failure diagram; default: store/course/stage-NN.html
      --hang-timeout SECONDS  wall-clock limit for handling one message; default: 30

Exit status: 0 if all selected stages pass, 1 if one fails, 254 if the arguments are invalid or
the program cannot be compiled or started.
`;

export function courseCommand(args: readonly string[]): Promise<number> | number {
  const [action, ...rest] = args;
  const ownArgs = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  if (action === 'help' || ownArgs.includes('--help') || ownArgs.includes('-h')) {
    process.stdout.write(help());
    return exitStatus.valid;
  }
  if (action === 'start') return startCourse(rest);
  if (action === 'check') return checkCourse(rest);
  throw new UsageError(`the subcommand must be start or check\n${help().trimEnd()}`);
}
