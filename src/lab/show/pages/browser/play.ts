/**
 * The browser script of the interactive `--play` page (../play/page.ts). It polls the test harness for the state to
 * display.
 */

import { guideUrlOf, MomentView } from '../../../../observe/pages/browser/cluster/moment-view.ts';
import { element, readData } from '../../../../observe/pages/browser/parts/data.ts';
import { draw, type Shape, shape } from '../../../../observe/pages/browser/parts/shapes.ts';
import { showTips, Tip } from '../../../../observe/pages/browser/parts/tip.ts';
import { LanesPlot } from '../../../../observe/pages/browser/plots/lanes-plot.ts';
import { paint } from '../../../../observe/pages/browser/plots/plot.ts';
import { type EntryId, headline } from '../../../../observe/pages/cluster/moment.ts';
import type { Action, PlayData, PlayResult, PlayState, RequestRow } from '../play/protocol.ts';
import { pollIntervalMs } from '../play/protocol.ts';
import { Controls } from './play/controls.ts';
import { Experiments } from './play/experiments.ts';
import { MessageDots } from './play/message-dots.ts';

const noResponse: PlayResult = {
  verdict: 'unknown',
  text: 'The test harness is not responding. If the run has ended, see its terminal for the verdict and the report.',
  reportUrl: null,
};

const guideUrl = guideUrlOf(readData<PlayData>().guide);
const tip = new Tip();
const view = new MomentView(hold, () => null);
const controls = new Controls(perform);
const experiments = new Experiments(perform);
const messageDots = new MessageDots();
let state: PlayState | null = null;
/** The time at which the user has frozen the display; null while the page follows the live run. */
let heldMs: number | null = null;

function hold(atMs: number | null): void {
  heldMs = atMs;
  element('#live').textContent = atMs === null ? 'Hold' : 'Back to now';
}

async function perform(...actions: Action[]): Promise<void> {
  hold(null);
  const request = {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(actions),
  };
  element('#error').textContent = await fetch('actions', request).then(
    (response) => response.text(),
    () => 'The test harness is not responding.',
  );
}

/** Fetches the cluster state at `atMs`, or the current state. Returns null if the test harness has exited. */
async function fetchState(atMs: number | null): Promise<PlayState | null> {
  try {
    return await (await fetch(atMs === null ? 'state' : `state?at=${atMs}`)).json();
  } catch {
    return null;
  }
}

async function poll(): Promise<void> {
  for (;;) {
    const atMs = heldMs;
    const next = await fetchState(atMs);
    state = next ?? (state && { ...state, result: noResponse });
    const hasEnded = next !== null && next.result !== null;
    // If the user moved the time slider during the request, skip this stale state: it would move the slider back.
    if (atMs === heldMs || hasEnded) show();
    if (hasEnded) return;
    await new Promise((resolve) => setTimeout(resolve, (next === null ? 10 : 1) * pollIntervalMs));
  }
}

function show(): void {
  if (state === null) return;
  const { shown, range, story: events, note, lanes, faults, requests, result } = state;
  const hasRoles = shown.nodes.some((node) => node.state !== null);
  element('h1').textContent = hasRoles ? headline(shown.nodes) : 'Roles are unknown';
  const marked = requests.find(({ entry }) => entry !== null)?.entry ?? null;
  // The event list gets the space that these leave, and scrolls accordingly.
  showRequests(requests, marked);
  showAlerts(state);
  view.show({ ...shown, range, events, note, guideUrl, marked });
  paint(element<HTMLCanvasElement>('canvas'), new LanesPlot(lanes, faults), range, tip);
  controls.show(state);
  experiments.show(state);
  messageDots.show(heldMs === null && result === null ? state : null);
  for (const control of document.querySelectorAll(
    'fieldset, header button, #scrub > *, #story button',
  )) {
    control.toggleAttribute('disabled', result !== null);
  }
}

function showRequests(requests: readonly RequestRow[], marked: EntryId | null): void {
  const rows = requests.map(({ request, outcome, violation, entry, entryStatus, notes }) => {
    const isMarked = entry !== null && entry === marked;
    return shape('li', { class: violation !== null ? 'violation' : isMarked ? 'marked' : '' }, [
      shape('strong', {}, `${request}: `),
      shape('span', {}, `${outcome}. `),
      shape('span', { class: 'soft' }, entryStatus === null ? '' : `(${entryStatus}) `),
      shape('em', {}, notes.join(' ')),
      ...(violation === null
        ? []
        : [
            shape('p', {}, [
              shape('strong', {}, 'Not linearizable. '),
              shape('span', {}, violation),
            ]),
          ]),
    ]);
  });
  const none = 'None yet. The entry of your latest request will be outlined in the logs.';
  draw(element('#requests'), rows.length > 0 ? rows : [shape('li', { class: 'soft' }, none)]);
}

function showAlerts({ story, warnings, result }: PlayState): void {
  const [first, ...others] = story.filter(({ evidence }) => evidence !== undefined);
  const alerts = warnings.map((text) => shape('p', {}, text));
  if (first !== undefined) {
    const more = others.length > 0 ? `“What happened” lists ${others.length} more. ` : '';
    const button = shape('button', { type: 'button', value: first.atMs }, 'Show that moment');
    alerts.unshift(
      shape('p', { class: 'violation' }, [
        shape('strong', {}, `${first.text} `),
        shape('span', {}, more),
        ...(result === null ? [button] : []),
      ]),
    );
  }
  draw(element('#alerts'), result === null ? alerts : [resultShape(result), ...alerts]);
}

/** A page from a server may not link to a file, so the user pastes the report's address. */
function resultShape({ verdict, text, reportUrl }: PlayResult): Shape {
  const label = 'Copy the report’s address';
  const copy = shape('button', { type: 'button', name: 'copy', value: reportUrl ?? '' }, label);
  return shape('p', { class: `result ${verdict}` }, [
    shape('strong', {}, text),
    ...(reportUrl === null ? [] : [copy]),
  ]);
}

element('#alerts').addEventListener('click', async ({ target }) => {
  if (!(target instanceof HTMLButtonElement)) return;
  if (target.name !== 'copy') return hold(Number(target.value));
  await navigator.clipboard.writeText(target.value);
  target.textContent = 'Copied. Paste it into a new tab';
});
element('#live').addEventListener('click', () =>
  hold(heldMs === null ? (state?.range.toMs ?? null) : null),
);
addEventListener('resize', show);
showTips(tip, 'canvas');
void poll();
