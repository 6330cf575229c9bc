/** Keyboard commands while the canvas has the focus. */

import { firstAbove } from '../../../../model/collections.ts';
import { causeOf, responseOf } from './causes.ts';
import type { Scene, Selection } from './scene.ts';

export interface KeyListener {
  readonly select: (selection: Selection | null) => void;
  readonly show: (selection: Selection) => void;
  readonly step: (by: 1 | -1 | 'first') => void;
}

export function listenToKeys(canvas: HTMLElement, scene: Scene, listener: KeyListener): void {
  addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    // Letters work without a click on the diagram. Elsewhere, the other keys scroll the page or press a button.
    const isTyping = event.target instanceof Element && event.target.matches('input, select');
    if (event.target !== canvas && (isTyping || !/^[a-z]$/i.test(event.key))) return;
    if (handleKey(event.key, event.shiftKey, scene, listener)) event.preventDefault();
  });
}

/** Runs the keyboard command for `key`. Returns false if the key has no command. */
function handleKey(key: string, isShift: boolean, scene: Scene, listener: KeyListener): boolean {
  const { view, model, selection } = scene;
  const part = isShift ? 0.6 : 0.12;
  const linked = (find: typeof responseOf): void => {
    const other = selection?.kind === 'message' ? find(model, selection.message) : null;
    if (other !== null) listener.show({ kind: 'message', message: other });
  };
  const actions: { readonly [key: string]: () => void } = {
    ArrowLeft: () => view.pan(-view.spanMs * part),
    ArrowRight: () => view.pan(view.spanMs * part),
    '+': () => view.zoom(0.7, view.centreMs),
    '=': () => view.zoom(0.7, view.centreMs),
    '-': () => view.zoom(1 / 0.7, view.centreMs),
    _: () => view.zoom(1 / 0.7, view.centreMs),
    Home: () => view.centre(model.startMs + view.spanMs / 2),
    End: () => view.centre(model.endMs - view.spanMs / 2),
    0: () => view.all(),
    n: () => listener.step(1),
    N: () => listener.step('first'),
    p: () => listener.step(-1),
    a: () => linked(responseOf),
    c: () => linked(causeOf),
    Enter: () => selectMiddle(scene, listener),
    Escape: () => listener.select(null),
  };
  const action = Object.hasOwn(actions, key) ? actions[key] : undefined;
  action?.();
  return action !== undefined;
}

/** Selects the message nearest to the centre of the view, or the next message if one is already selected. */
function selectMiddle({ shown, view, model, selection }: Scene, listener: KeyListener): void {
  const { sentMs } = model.messages;
  if (selection?.kind === 'message') {
    const next = shown.flatMap(({ members }) => {
      const at = firstAbove(members.length, (at) => (members[at] ?? 0) > selection.message);
      return at < members.length ? [members[at] ?? 0] : [];
    });
    if (next.length > 0) listener.show({ kind: 'message', message: Math.min(...next) });
    return;
  }
  let nearest: number | null = null;
  let minDistanceMs = Number.POSITIVE_INFINITY;
  for (const index of shown) {
    const at = index.firstSent(view.centreMs);
    for (const near of [at - 1, at]) {
      const message = index.members[near];
      if (message === undefined) continue;
      const awayMs = Math.abs((sentMs[message] ?? 0) - view.centreMs);
      if (awayMs >= minDistanceMs) continue;
      minDistanceMs = awayMs;
      nearest = message;
    }
  }
  if (nearest !== null) listener.select({ kind: 'message', message: nearest });
}
