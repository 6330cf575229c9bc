/**
 * A test harness does not identify itself to its nodes. So a node searches its ancestors for the
 * *launcher*: the process that starts and restarts all nodes of a run. Wrapper scripts may run
 * between the two. A node that is started from an interactive shell has no launcher.
 */

import { fstatSync } from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';
import { type Ancestor, ancestors } from './ancestors.ts';

export interface Launcher {
  readonly pid: number;
  /**
   * - `bench`: `raftwright test`, or any program that sets RAFTWRIGHT_RUN.
   * - `program`: any other program, which writes the node's input. It may be a harness.
   * - `script`: the node's parent is a shell script, which may be a harness, a wrapper or a manual experiment.
   * - `unknown`: the process table cannot be read.
   */
  readonly kind: 'maelstrom' | 'bench' | 'program' | 'script' | 'unknown';
}

/** The facts from which a process infers its launcher. */
export interface Origin {
  /** The parent comes first. Empty if the process table cannot be read. */
  readonly ancestors: Iterable<Ancestor>;
  readonly parentPid: number;
  readonly hasRunName: boolean;
  /** A parent in Node.js passes a socket as stdin. A shell's `|` and `<` do not. */
  readonly isInputSocket: () => boolean;
}

/** The path of a program may have spaces, but a flag ends it: `sh -c /bin/java …` is a shell. */
const java = /^(((?! -).)*\/)?java /;
const harnessCommand = /^(((?! -).)*\/)?node(js)? (.*[/ ])?raftwright test /;
const shell = /^-?(\S*\/)?(a|ba|da|fi|k|t?c|z)?sh( |$)/;

/** A shell's command line without a script or `-c`. The terminals of IDEs pass a startup file. */
const onlyFlags = /^\S+( -[a-bd-z]+| --[a-z-]+)*( --(rcfile|init-file|init-command) .*)?$/;

/** `sh -c` without a pipe or a redirection of its input, as `shell: true` runs it. */
const plainCommand = /^\S+ -c [^|<]*$/;

const isScript = (command: string): boolean => shell.test(command) && !onlyFlags.test(command);

/** Every Maelstrom test has `--bin`. Under Leiningen the arguments are hidden, but the project name is visible. */
const maelstromArguments =
  / (test (.* )?--bin[ =]|-Dmaelstrom\.version=|maelstrom\.core\b|-jar (\S*\/)?maelstrom[^/ ]*\.jar)/;

let found: Launcher | null | undefined;

/** The launcher of this process, or null. Only the first call searches. */
export function findLauncher(): Launcher | null {
  if (found !== undefined) return found;
  found = launcherOf({
    ancestors: ancestors(),
    parentPid: process.ppid,
    hasRunName: Boolean(process.env['RAFTWRIGHT_RUN']),
    isInputSocket: () => fstatSync(0).isSocket(),
  });
  return found;
}

export function launcherOf(origin: Origin): Launcher | null {
  const others: Ancestor[] = [];
  for (const { pid, command } of origin.ancestors) {
    if (java.test(command) && maelstromArguments.test(command)) return { pid, kind: 'maelstrom' };
    if (harnessCommand.test(command)) return { pid, kind: 'bench' };
    others.push({ pid, command });
  }
  // A wrapper script is a new process at each start.
  const starter = others.find(({ command }) => !isScript(command));
  const pid = starter?.pid ?? origin.parentPid;
  if (origin.hasRunName) return { pid, kind: 'bench' };
  const parent = others[0]?.command;
  if (parent === undefined) return isWindows() ? null : { pid, kind: 'unknown' };
  if (!isScript(parent)) return shell.test(parent) ? null : { pid, kind: 'program' };
  const hasProgram = starter !== undefined && !shell.test(starter.command);
  const isWrapper = hasProgram && (plainCommand.test(parent) || origin.isInputSocket());
  return { pid, kind: isWrapper ? 'program' : 'script' };
}

/** Whether the launcher is known to follow Maelstrom's conventions. */
export function isTestHarness(launcher: Launcher | null): boolean {
  return launcher?.kind === 'maelstrom' || launcher?.kind === 'bench';
}
