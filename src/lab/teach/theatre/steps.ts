/**
 * Divides a script into steps. Each click on "Next" plays one step and shows its narration.
 *
 * A step is a comment with the commands directly below it, so that its narration describes one picture. Without a
 * comment, each command is a step, with two exceptions. The commands that create a cluster are one step, together with
 * an election directly after them. And commands that are `quiet` or only show something (`expect`, `logs`, ...) belong
 * to the previous step.
 */

import type { ScriptLine } from '../../simulate/scenario/script.ts';

export interface PlayStep {
  /** The step's narration: the paragraphs of the comments above its first command, excluding the scenario header. */
  readonly narration: readonly string[];
  /** The indices of the script lines that hold this step's commands. */
  readonly lines: readonly number[];
}

const setupCommands: readonly string[] = ['cluster', 'setting', 'log', 'term', 'disk', 'elect'];

const inspectionCommands: readonly string[] = [
  'expect',
  'explain',
  'hide',
  'hold',
  'logs',
  'mark',
  'messages',
  'show',
  'status',
  'timers',
];

export function stepsOf(lines: readonly ScriptLine[]): readonly PlayStep[] {
  const steps: { narration: readonly string[]; lines: number[] }[] = [];
  let comments: string[] = [];
  let isSettingUp = false;
  for (const [at, { text, step }] of lines.entries()) {
    if (step === null) {
      comments.push(text);
      continue;
    }
    const { command, isQuiet } = step;
    const narration = narrationOf(comments);
    const isSetUp = isSettingUp && command !== 'cluster' && setupCommands.includes(command);
    const isAside = isQuiet || inspectionCommands.includes(command);
    const last = steps.at(-1);
    // The first comment introduces the whole script.
    const isNarrated = comments.length === 0 && steps.length > 1 && last?.narration.length !== 0;
    const joinsPreviousStep = narration.length === 0 && (isSetUp || isAside || isNarrated);
    if (joinsPreviousStep && last !== undefined) last.lines.push(at);
    else steps.push({ narration, lines: [at] });
    isSettingUp = setupCommands.includes(command) || (isSettingUp && isAside);
    comments = [];
  }
  return steps;
}

/** Joins script comment lines into paragraphs, which are separated by an empty line or a lone `#`. */
function narrationOf(comments: readonly string[]): readonly string[] {
  const paragraphs: string[] = [];
  let isOpen = false;
  let isHeader = false;
  for (const line of comments) {
    const text = line.replace(/^#\s?/, '').trim();
    isHeader = /^# (rule|source|code): /.test(line) || (isHeader && line.startsWith('#   '));
    if (text === '' || isHeader) {
      isOpen = false;
    } else if (isOpen) {
      paragraphs.push(`${paragraphs.pop()} ${text}`);
    } else {
      paragraphs.push(text);
      isOpen = true;
    }
  }
  return paragraphs;
}

/** Returns the closing narration: the paragraphs of the comments after the script's last command. */
export function epilogueOf(lines: readonly ScriptLine[]): readonly string[] {
  const last = lines.findLastIndex(({ step }) => step !== null);
  return narrationOf(lines.slice(last + 1).map(({ text }) => text));
}
