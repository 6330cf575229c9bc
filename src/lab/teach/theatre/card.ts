/** Renders the narration panel, which describes the current scenario, the last step and the next step. */

import type { Guide, ScenarioInfo } from './catalog.ts';
import { button, type Child, html, replace } from './dom.ts';
import { describeExpectation } from './expectation-text.ts';
import { explainCommand } from './labels.ts';
import type { Session } from './session.ts';
import { epilogueOf, type PlayStep } from './steps.ts';

export interface CardActions {
  begin(): void;
  /** Opens a guided scenario. */
  open(path: string): void;
  /** Returns to the scenario after the reader has deviated from it. */
  goBack(): void;
  choose(): void;
}

export interface CardState {
  /** The current scenario, or null if the user is playing without one. */
  readonly scenario: ScenarioInfo | null;
  /** Whether the reader has deviated from the script. */
  readonly hasDeviated: boolean;
  readonly nextGuide: Guide | null;
}

export function renderCard(
  root: HTMLElement,
  session: Session,
  state: CardState,
  actions: CardActions,
): void {
  const { scenario, hasDeviated } = state;
  replace(
    root,
    html('p', { class: 'kicker' }, kickerOf(session, state)),
    html('h2', { class: scenario?.topic ? 'sentence' : null }, scenario?.title ?? 'Free play'),
    html(
      'div',
      { class: 'story', 'aria-live': 'polite' },
      errorOf(session),
      currentNarration(session, state).map((text) => html('p', {}, text)),
      findings(session),
      violationOf(session),
    ),
    hasDeviated && scenario !== null
      ? button('Back to the scenario', actions.goBack, { 'data-key': 'back' })
      : null,
    session.isAtEnd && !hasDeviated
      ? renderSummary(state, actions)
      : renderNextStep(session, actions),
  );
}

function kickerOf({ cursor, steps }: Session, { scenario, hasDeviated }: CardState): string {
  if (scenario === null) return 'Each of your actions is recorded as a line of a script';
  if (hasDeviated) return 'You have deviated from the scenario';
  const { topic } = scenario;
  if (topic === null && cursor <= 1) return 'Guided scenario';
  const step = `Step ${cursor} of ${steps.length}`;
  return topic === null ? step : `${topic} · ${step}`;
}

/** Returns the narration for the current step: its comment in the script, or else its commands or default instructions. */
function currentNarration(
  session: Session,
  { scenario, hasDeviated }: CardState,
): readonly string[] {
  const { step, lines } = session;
  const epilogue = session.isAtEnd && !hasDeviated ? epilogueOf(lines) : [];
  const narration = [...(step?.narration ?? []), ...epilogue];
  if (narration.length > 0) return narration;
  if (scenario !== null) return [`This step: ${commandsOf(session, step).join(' · ')}`];
  return [
    'Let time pass until a node starts an election, deliver messages one by one or all at once, ' +
      'and choose a node to crash it or to send it a request.',
    'Drag across the cluster view to cut links. Every action can be undone.',
  ];
}

/** Renders the `expect` commands of the current step, each marked as passed or failed. */
function findings({ lines, frame }: Session): Child {
  const items = [...frame.results].flatMap(([at, { expectationResults }]) => {
    const isShownAsViolation = frame.violation !== null && lines[at]?.step?.words[0] === 'broken';
    if (expectationResults.length === 0 || isShownAsViolation) return [];
    const wrong = expectationResults.filter(({ expected, actual }) => expected !== actual);
    const text = describeExpectation((lines[at]?.text ?? '').replace(/^expect /, ''));
    const mismatches = wrong.map(({ subject, actual }) => `; but ${subject}: ${actual}`).join('');
    return [html('li', { class: wrong.length === 0 ? 'met' : 'not-met' }, `${text}${mismatches}`)];
  });
  return items.length === 0 ? null : html('ul', { class: 'findings' }, items);
}

/** Renders the invariant violation at the current step, if there is one. */
function violationOf({ frame }: Session): Child {
  const { violation } = frame;
  if (violation === null) return null;
  const who = violation.node === '' ? '' : ` (${violation.node})`;
  const text = `Invariant violated: ${violation.rule}${who}. ${violation.detail}`;
  return html('p', { class: 'problem', role: 'alert' }, text);
}

/** Renders the error of the last script command, if it failed. */
function errorOf({ failure }: Session): Child {
  if (failure === null) return null;
  const where = failure.text === '' ? '' : `Line ${failure.line}, "${failure.text}": `;
  return html('p', { class: 'problem', role: 'alert' }, `${where}${failure.reason}`);
}

function commandsOf({ lines }: Session, step: PlayStep | null): string[] {
  return (step?.lines ?? []).flatMap((at) => {
    const line = lines[at];
    return line?.step && line.step.command !== 'expect' ? [line.text] : [];
  });
}

function renderNextStep(session: Session, actions: CardActions): Child {
  const step = session.steps[session.cursor];
  if (step === undefined) return null;
  const commands = commandsOf(session, step);
  const isFirst = session.cursor <= 1;
  return html(
    'div',
    { class: 'upcoming' },
    isFirst ? button('Begin ▶', actions.begin, { class: 'first big', 'data-key': 'begin' }) : null,
    html('span', { class: 'soft' }, 'Next: '),
    html(
      'code',
      { 'data-tip': explainCommand(commands[0] ?? '') },
      commands.slice(0, 2).join(' · ') || 'check the state',
    ),
  );
}

function renderSummary({ scenario, nextGuide }: CardState, actions: CardActions): Child {
  if (scenario === null) return null;
  return html(
    'div',
    { class: 'ending' },
    html(
      'div',
      { class: 'buttons' },
      nextGuide === null
        ? null
        : button(`Next: ${nextGuide.title} ▶`, () => actions.open(nextGuide.path), {
            class: 'first',
            'data-key': 'following',
          }),
      button('All scenarios', actions.choose, { 'data-key': 'choose' }),
    ),
    html('h3', {}, 'Summary'),
    scenario.title === scenario.rule ? null : html('p', {}, scenario.rule),
    html(
      'p',
      { class: 'soft' },
      ...scenario.sources.flatMap((source, at) => [at > 0 ? '; ' : '', sourceLink(source)]),
    ),
    html(
      'p',
      { class: 'soft' },
      'Scenario: ',
      html('a', { href: `../../../test/scenarios/${scenario.path}` }, scenario.path),
      '. Code: ',
      ...scenario.code.flatMap(({ file, name }, at) => [
        at > 0 ? ', ' : '',
        html('a', { href: `../../../${file}`, title: file }, name),
      ]),
    ),
  );
}

/** Renders a scenario's citation, such as a section of the Raft paper, as a link if its URL is known. */
function sourceLink(source: string): Child {
  const [address] = /https?:\/\/\S+/.exec(source) ?? [];
  const [page] = /^docs\/(\S+\.md)/.exec(source) ?? [];
  if (page !== undefined) return html('a', { href: `../../../${page}` }, source);
  if (address !== undefined) return html('a', { href: address }, source);
  if (source.startsWith('paper ')) {
    return html('a', { href: 'https://raft.github.io/raft.pdf' }, `Raft ${source}`);
  }
  if (source.startsWith('dissertation ')) {
    return html('a', { href: 'https://github.com/ongardie/dissertation' }, `Ongaro's ${source}`);
  }
  return source;
}
