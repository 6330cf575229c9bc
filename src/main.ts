/** `bin/raftwright`: the command line. */

import { exitStatus, UsageError } from './cli/exit-status.ts';
import { tuneGarbageCollector } from './cli/garbage-collector.ts';
import { exitOnUnhandledSignals } from './cli/pid-one.ts';
import { escapeControlsInLines } from './common/escape-controls.ts';
import { version } from './common/version.ts';

const help = `Usage: raftwright COMMAND [flags]

  course     write Raft yourself, in any language, with a grader that explains failures
  test       run a cluster of node programs under faults, and check the client history
  simulate   run a cluster on virtual time under faults, and check every step
  explore    model-check small clusters: verify Raft's invariants in every state
  check      check a recorded history for consistency
  report     regenerate the HTML report of a test run or a Maelstrom run
  scenario   run scripts that control a cluster step by step
  trace      show, merge and check traces; explain what a node was waiting for
  diagram    draw a trace as a space-time diagram
  serve      run a key-value store that speaks the etcd v3 API
  ctl        read and write a store's keys, manage its members, and take backups
  restore    create a data directory for serve from a backup
  wal        inspect, verify and repair a node's data directory

raftwright COMMAND --help describes a command. raftwright --version prints the version.
`;

type Run = (args: readonly string[]) => Promise<number> | number;

/** Each command's module is loaded lazily, when the command runs. */
const commands: ReadonlyMap<string, () => Promise<Run>> = new Map<string, () => Promise<Run>>([
  ['course', async () => (await import('./lab/cli/course-command.ts')).courseCommand],
  ['test', async () => (await import('./lab/cli/test-command.ts')).testCommand],
  ['check', async () => (await import('./lab/cli/check-command.ts')).checkCommand],
  ['report', async () => (await import('./lab/cli/offline-commands.ts')).reportCommand],
  ['simulate', async () => (await import('./lab/cli/offline-commands.ts')).simulateCommand],
  ['explore', async () => (await import('./lab/cli/offline-commands.ts')).exploreCommand],
  ['scenario', async () => (await import('./lab/cli/offline-commands.ts')).scenarioCommand],
  ['trace', async () => (await import('./lab/cli/offline-commands.ts')).traceCommand],
  ['diagram', async () => (await import('./lab/cli/offline-commands.ts')).diagramCommand],
  ['serve', async () => (await import('./store/cli/serve-command.ts')).serveCommand],
  ['ctl', async () => (await import('./store/cli/ctl/ctl-command.ts')).ctlCommand],
  ['restore', async () => (await import('./store/cli/restore-command.ts')).restoreCommand],
  ['wal', async () => (await import('./store/cli/wal/wal-command.ts')).walCommand],
]);

/** Runs a command and returns its exit status. */
export async function main(args: readonly string[]): Promise<number> {
  exitOnUnhandledSignals();
  const [command, ...rest] = args;
  // `raftwright … | head` closes the pipe early. Ignore EPIPE, so that the exit status still reports the result.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  if (command === '--version') {
    process.stdout.write(`raftwright ${version}\n`);
    return exitStatus.valid;
  }
  if (command === '--help' || command === '-h' || command === 'help') {
    process.stdout.write(help);
    return exitStatus.valid;
  }
  const load = commands.get(command ?? '');
  if (load === undefined) {
    process.stderr.write(command === undefined ? help : `unknown command: ${command}\n${help}`);
    return exitStatus.usage;
  }
  try {
    const run = await load();
    // After a change of its flags, V8 rejects the compiled code of Node.js's own modules, so load those first.
    tuneGarbageCollector();
    return await run(rest);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`raftwright ${command}: ${escapeControlsInLines(error.message)}\n`);
    return exitStatus.usage;
  }
}
