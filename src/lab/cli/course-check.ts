/** `raftwright course check`: runs the stages up to the first that fails. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { print } from '../../cli/print.ts';
import { ProgressLine } from '../../cli/progress.ts';
import { escapeControls } from '../../common/escape-controls.ts';
import { isWindows } from '../../common/is-windows.ts';
import { messageOf } from '../../common/message-of.ts';
import { realClock } from '../../replica/clock.ts';
import { rules as clusterRules } from '../check/wire/rules.ts';
import type { Rule } from '../check/wire/violation.ts';
import { ChildProgram } from '../teach/course/child-program.ts';
import { failureDiagram } from '../teach/course/failure-diagram.ts';
import { type DisplayOptions, failureText, wrap } from '../teach/course/failure-text.ts';
import { cliCommand, pagePath } from '../teach/course/files.ts';
import { type Launch, launchOf } from '../teach/course/launch.ts';
import type { Failure, Stage } from '../teach/course/stage.ts';
import { checkPreVoteIfUsed, preVote } from '../teach/course/stages/14-pre-vote.ts';
import { stages } from '../teach/course/stages.ts';
import { LaunchError } from '../teach/course/tools.ts';
import { detectWallClockUse } from '../teach/course/wall-clock-detection.ts';
import { type CheckFlags, readCheckFlags } from './course-check-flags.ts';

/** The stages that introduce timers. */
const stagesWithTimers = [3, 4];

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

const columns = (): number => Math.max(60, Math.min(process.stdout.columns || 100, 120));

export async function checkCourse(args: readonly string[]): Promise<number> {
  const flags = readCheckFlags(args);
  const scratch = mkdtempSync(join(tmpdir(), 'raftwright-course-'));
  let check: CourseCheck | null = null;
  // The nodes are in process groups of their own, so Ctrl-C does not reach them.
  const cleanUp = (): void => {
    check?.stop();
    // Windows locks an executable until its processes have exited, so retry.
    rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
    process.off('exit', cleanUp);
    for (const signal of signals) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    cleanUp();
    process.stderr.write('\ninterrupted: your program was stopped, and there is no verdict\n');
    process.kill(process.pid, signal);
  };
  process.on('exit', cleanUp);
  for (const signal of signals) process.on(signal, onSignal);
  try {
    check = new CourseCheck(flags, launchOf(flags.commandLine, scratch));
    return (await check.run()) ? exitStatus.valid : exitStatus.invalid;
  } catch (error) {
    throw error instanceof LaunchError ? new UsageError(error.message) : error;
  } finally {
    cleanUp();
  }
}

class CourseCheck {
  readonly #flags: CheckFlags;
  readonly #launch: Launch;
  readonly #program: ChildProgram;
  readonly #progress = new ProgressLine(process.stdout);
  #hasWarnedSlowNode = false;
  #droppedLines = 0;

  constructor(flags: CheckFlags, launch: Launch) {
    this.#flags = flags;
    this.#launch = launch;
    this.#program = new ChildProgram({
      command: launch,
      clock: realClock,
      hangSeconds: flags.hangSeconds,
      onSlow: (node) => this.#warnSlowNode(node),
      onStderr: flags.showsStderr ? (node, line) => this.#showStderr(node, line) : null,
    });
    process.stderr.on('error', () => {}); // the reader may have closed the pipe
  }

  stop(): void {
    void this.#program.stop();
  }

  /** Returns whether all stages pass. */
  async run(): Promise<boolean> {
    for (const [passed, stage] of this.#flags.stages.entries()) {
      const name = `Stage ${String(stage.number).padStart(2)}  ${stage.title}`.padEnd(44);
      this.#progress.show(`${name} …`, 0, 0);
      const startMs = realClock.now();
      const failure = await this.#check(stage);
      const seconds = ((realClock.now() - startMs) / 1000).toFixed(1);
      this.#progress.clear();
      print(failure === null ? `${name} passed ${seconds.padStart(5)} s` : `${name} FAILED`);
      if (failure === null) continue;
      const cause = await this.#findPreVoteCause(stage, failure);
      if (cause === null) this.#explain(stage, failure, passed);
      else {
        print(
          `Your pre-vote implementation breaks a rule of stage ${preVote.number}, which may be the cause:`,
        );
        this.#explain(preVote, cause, passed);
      }
      return false;
    }
    print(`\n${this.#summary()}`);
    return true;
  }

  async #check(stage: Stage): Promise<Failure | null> {
    const failure = await stage.check(this.#program);
    await this.#program.stop();
    const isWireRule = failure?.violation.rule.guide.startsWith('course/wire.md');
    if (failure === null || isWireRule || !stagesWithTimers.includes(stage.number)) return failure;
    const violation = await detectWallClockUse(this.#program, this.#program.lastInput, realClock);
    return violation === null ? failure : { ...failure, violation };
  }

  /**
   * When a cluster test fails, runs the pre-vote checks and returns their failure, if any. A pre-vote bug can break the
   * cluster tests of earlier stages, where the cause is much harder to diagnose.
   */
  async #findPreVoteCause(stage: Stage, { violation }: Failure): Promise<Failure | null> {
    const isClusterRule = Object.values<Rule>(clusterRules).includes(violation.rule);
    const isChosen = stage !== preVote && this.#flags.stages.includes(preVote);
    return isClusterRule && isChosen ? checkPreVoteIfUsed(this.#program) : null;
  }

  #explain(stage: Stage, failure: Failure, passed: number): void {
    const { hints, rerunCommand, stages: chosen } = this.#flags;
    const text = failureText(stage, failure, {
      columns: columns(),
      hints,
      rerunCommand: rerunCommand(`--stage ${stage.number} --hint ${hints + 1}`),
      ...this.#writeDiagram(stage, failure),
    });
    print(`\n${text}`);
    if (chosen.length > 1) print(`Stages passed: ${passed} of ${chosen.length}.`);
  }

  #writeDiagram(stage: Stage, failure: Failure): Pick<DisplayOptions, 'diagram' | 'cluster'> {
    if (!failure.trace.some(({ kind }) => kind === 'message')) return { diagram: null };
    const name = `stage-${String(stage.number).padStart(2, '0')}.html`;
    const path = this.#flags.diagram ?? join('store', 'course', name);
    const page = failureDiagram(stage, failure);
    try {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, page);
      return {
        diagram: path,
        ...(failure.replay && { cluster: `${pathToFileURL(path)}#cluster` }),
      };
    } catch (error) {
      return { diagram: `not written (${messageOf(error)}); choose another path with --diagram` };
    }
  }

  /** Summarizes the passed stages, and suggests the next step. */
  #summary(): string {
    const numbers = this.#flags.stages.map(({ number }) => number);
    const last = numbers.at(-1) ?? 0;
    const verdict = numbers.length === 1 ? `Stage ${last} passes.` : `Stages 0 to ${last} pass.`;
    const next = stages[last + 1];
    if (next !== undefined && (!next.isOptional || stages[last]?.isOptional === true)) {
      return `${verdict} Next: ${pagePath(`course/${next.page}`)}`;
    }
    if (numbers.length === 1) return verdict;
    const nextPage = pagePath('course/the-real-thing.md');
    if (isWindows()) {
      return `${verdict} You have written Raft.\n\nThe test harness and Maelstrom need Linux, such as WSL. Next: ${nextPage}`;
    }
    const { bin, setupInstructions } = this.#launch;
    const test = `test -w lin-kv --bin ${bin} --node-count 3 --time-limit 60 --rate 30 --concurrency 2n --nemesis partition`;
    return [
      `${verdict} You have written Raft.\n`,
      wrap(
        `Now run it in real time, under the test harness and under Maelstrom. ${setupInstructions ?? ''}`.trim(),
        columns(),
      ),
      `  ${cliCommand()} ${test}`,
      `  maelstrom ${test}\n`,
      'Or inject faults by hand, in your browser:',
      `  ${cliCommand()} test --play --bin ${bin}\n`,
      `Next: ${nextPage}`,
    ].join('\n');
  }

  #warnSlowNode(node: string): void {
    if (this.#hasWarnedSlowNode) return;
    this.#hasWarnedSlowNode = true;
    this.#progress.clear();
    const text = `Waiting for ${node}, which has not answered sync for some seconds. Does it flush stdout? Is it in a loop? After ${this.#flags.hangSeconds} s the grader gives up and prints a diagnosis (--hang-timeout).`;
    process.stderr.write(`${wrap(text, columns())}\n`);
  }

  #showStderr(node: string, line: string): void {
    // Drop lines while stderr is backed up, so that they do not accumulate in memory.
    if (process.stderr.writableLength > 1024 * 1024) {
      if (this.#droppedLines++ === 0)
        process.stderr.write('(too much output; some lines are omitted)\n');
      return;
    }
    this.#progress.clear();
    process.stderr.write(`${node}| ${escapeControls(line)}\n`);
  }
}
