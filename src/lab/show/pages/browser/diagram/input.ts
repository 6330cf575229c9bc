/** Connects the pointer, the keyboard and the zoom buttons to a diagram. */

import { element } from '../../../../../observe/pages/browser/parts/data.ts';
import { Tip } from '../../../../../observe/pages/browser/parts/tip.ts';
import type { Canvases } from './canvases.ts';
import { listenToCanvas, listenToOverview } from './gestures.ts';
import { type Hit, hitAt } from './hit.ts';
import { type KeyListener, listenToKeys } from './keys.ts';

export interface InputListener extends KeyListener {
  /** Finds the item at a point of the canvas. The default is `hitAt`. */
  readonly hitAt?: (x: number, y: number) => Hit | null;
}

export function listenToInput(
  { canvas, overview, scene }: Canvases,
  listener: InputListener,
): void {
  const find = listener.hitAt ?? ((x, y) => hitAt(scene, x, y));
  const tip = new Tip();
  listenToCanvas(canvas, scene, {
    onHover: (at) => {
      const hit = at === null ? null : find(at.x, at.y);
      canvas.classList.toggle('on', hit?.selection != null);
      if (at === null || hit === null) return tip.hide();
      const { left, top } = canvas.getBoundingClientRect();
      tip.show(hit.text, left + at.x, top + at.y);
    },
    onClick: (x, y) => listener.select(find(x, y)?.selection ?? null),
  });
  listenToOverview(overview, scene);
  listenToKeys(canvas, scene, listener);
  const { view } = scene;
  element('#closer').addEventListener('click', () => view.zoom(0.5, view.centreMs));
  element('#farther').addEventListener('click', () => view.zoom(2, view.centreMs));
  element('#all').addEventListener('click', () => view.all());
  element('#next').addEventListener('click', () => listener.step(1));
  element('#previous').addEventListener('click', () => listener.step(-1));
}
