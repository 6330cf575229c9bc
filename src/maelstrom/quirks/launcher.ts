/**
 * A test harness does not identify itself to its nodes. So a node searches its ancestors for the
 * *launcher*: the process that starts and restarts all nodes of a run. Wrappers may run
 * between the two. A node that is started from an interactive shell has no launcher.
 */

import { fstatSync } from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';
import { type Ancestor, ancestors } from './ancestors.ts';

export interface Launcher {
  readonly pid: number;
  /**
   * - `bench`: `raftwright test`.
   * - `named`: a program that names its test with RAFTWRIGHT_RUN.
   * - `program`: any other program. It may be a harness, or run several tests.
   * - `script`: a shell script, whose pipelines are independent runs. Assumed if the process table cannot be read.
   */
  readonly kind: 'maelstrom' | 'bench' | 'named' | 'program' | 'script';
}

/** The information used to identify the launcher, the ancestor process that starts and restarts the nodes of a test. */
export interface ProcessContext {
  /** The ancestor processes, starting with the parent. Empty if the process table cannot be read. */
  readonly ancestors: Iterable<Ancestor>;
  readonly parentPid: number;
  readonly hasRunName: boolean;
  /** Whether stdin is a socket, as it is when spawned by Node.js, but not with a shell's `|` or `<`. */
  readonly isInputSocket: () => boolean;
}

/** Matches a `java` command line. The path may contain spaces but no flag, so `sh -c /bin/java …` does not match. */
const java = /^(((?! -).)*\/)?java /;
const harnessCommand = /^(((?! -).)*\/)?node(js)? (.*[/ ])?raftwright test /;
const shell = /^-?(\S*\/)?(a|ba|da|fi|k|t?c|z)?sh( |$)/;

/** Matches an interactive shell's command line: no script and no `-c`. IDE terminals may add a startup file. */
const interactiveShell = /^\S+( -[a-bd-z]+| --[a-z-]+)*( --(rcfile|init-file|init-command) .*)?$/;

/** Matches `sh -c COMMAND` with no pipe or input redirection, as started by `spawn` with `shell: true`. */
const plainCommand = /^\S+ -c [^|<]*$/;

const isScript = (command: string): boolean =>
  shell.test(command) && !interactiveShell.test(command);

/**
 * Recognizes the command line of Maelstrom's JVM by the arguments `test … --bin`. Leiningen (Clojure's build tool)
 * hides those arguments, so the pattern also accepts the project name `maelstrom`.
 */
const maelstromArguments =
  / (test (.* )?--bin[ =]|-Dmaelstrom\.version=|maelstrom\.core\b|-jar (\S*\/)?maelstrom[^/ ]*\.jar)/;

let cachedLauncher: Launcher | null | undefined;

/** Returns the ancestor process that started this node, or null if it was started by hand. The result is cached. */
export function findLauncher(): Launcher | null {
  if (cachedLauncher !== undefined) return cachedLauncher;
  cachedLauncher = launcherOf({
    ancestors: ancestors(),
    parentPid: process.ppid,
    hasRunName: Boolean(process.env['RAFTWRIGHT_RUN']),
    isInputSocket: () => fstatSync(0).isSocket(),
  });
  return cachedLauncher;
}

export function launcherOf(context: ProcessContext): Launcher | null {
  const others: Ancestor[] = [];
  for (const ancestor of context.ancestors) {
    const { pid, command } = ancestor;
    if (java.test(command) && maelstromArguments.test(command)) return { pid, kind: 'maelstrom' };
    if (harnessCommand.test(command)) return { pid, kind: 'bench' };
    if (!ancestor.sharesInput) others.push(ancestor);
  }
  // Skip wrapper scripts: they get a new PID each time the node restarts, so they cannot identify the test run.
  const starter = others.find(({ command }) => !isScript(command));
  const pid = starter?.pid ?? context.parentPid;
  if (context.hasRunName) return { pid, kind: 'named' };
  const [parent] = others;
  if (parent === undefined) return isWindows() ? null : { pid, kind: 'script' };
  if (starter === undefined || shell.test(starter.command)) {
    // No program runs the scripts, so the outermost one is a run of its own.
    const scripts = starter === undefined ? others : others.slice(0, others.indexOf(starter));
    const script = scripts.at(-1);
    return script === undefined ? null : { pid: script.pid, kind: 'script' };
  }
  const isFedByProgram =
    parent === starter || plainCommand.test(parent.command) || context.isInputSocket();
  return { pid, kind: isFedByProgram ? 'program' : 'script' };
}

/** Whether the node was started by Maelstrom, or by a test harness that follows Maelstrom's conventions. */
export function isTestHarness(launcher: Launcher | null): boolean {
  return launcher !== null && ['maelstrom', 'bench', 'named'].includes(launcher.kind);
}

/** Whether the launcher starts nodes and delivers messages exactly as Maelstrom does. */
export function actsLikeMaelstrom(launcher: Launcher | null): boolean {
  return launcher?.kind === 'maelstrom' || launcher?.kind === 'bench';
}
