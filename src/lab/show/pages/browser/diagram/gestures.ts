/** Handles pointer, wheel and touch input on the canvas and the overview. */

import type { Overview } from './overview.ts';
import { msAt, type Scene } from './scene.ts';

export interface GestureListener {
  /** Called with the pointer's position while it hovers over the canvas, and with null when it leaves. */
  readonly onHover: (at: { readonly x: number; readonly y: number } | null) => void;
  /** Called for a click, but not at the end of a drag. */
  readonly onClick: (x: number, y: number) => void;
}

/** A movement of fewer pixels than this counts as a click. */
const clickTolerancePx = 4;

export function listenToCanvas(
  canvas: HTMLCanvasElement,
  scene: Scene,
  { onHover, onClick }: GestureListener,
): void {
  const pointers = new Map<number, { x: number; y: number }>();
  let moved = 0;
  const positionOf = (event: PointerEvent | WheelEvent) => {
    const { left, top } = canvas.getBoundingClientRect();
    return { x: event.clientX - left, y: event.clientY - top };
  };
  canvas.addEventListener('pointerdown', (event) => {
    if (event.button !== 0) return;
    pointers.set(event.pointerId, positionOf(event));
    canvas.setPointerCapture(event.pointerId);
    if (pointers.size === 1) moved = 0;
    onHover(null);
  });
  canvas.addEventListener('pointermove', (event) => {
    const now = positionOf(event);
    const before = pointers.get(event.pointerId);
    if (before === undefined) {
      if (event.pointerType === 'mouse') onHover(now);
      return;
    }
    const wasAt = [...pointers.values()].map(({ x }) => x);
    moved += Math.hypot(now.x - before.x, now.y - before.y);
    pointers.set(event.pointerId, now);
    if (moved < clickTolerancePx) return;
    if (pointers.size === 2)
      pinch(
        scene,
        wasAt,
        [...pointers.values()].map(({ x }) => x),
      );
    else scene.view.pan(msAt(scene, before.x) - msAt(scene, now.x));
  });
  const lift = (event: PointerEvent): void => {
    const wasDown = pointers.delete(event.pointerId);
    if (!wasDown || pointers.size > 0 || event.type === 'pointercancel') return;
    const { x, y } = positionOf(event);
    if (moved < clickTolerancePx) onClick(x, y);
  };
  canvas.addEventListener('pointerup', lift);
  canvas.addEventListener('pointercancel', lift);
  canvas.addEventListener('pointerleave', () => onHover(null));
  canvas.addEventListener('dblclick', (event) => {
    scene.view.zoom(0.5, msAt(scene, event.clientX - canvas.getBoundingClientRect().left));
  });
  canvas.addEventListener('wheel', (event) => wheel(event, scene, positionOf(event).x), {
    passive: false,
  });
}

/** Zooms so that the time under each finger stays under it. */
function pinch(scene: Scene, previousXs: readonly number[], currentXs: readonly number[]): void {
  const [was1 = 0, was2 = 1] = previousXs;
  const [is1 = 0, is2 = 1] = currentXs;
  const middle = (is1 + is2) / 2;
  const factor = Math.abs(was1 - was2) / Math.max(8, Math.abs(is1 - is2));
  scene.view.zoom(Math.min(2, Math.max(0.5, factor)), msAt(scene, middle));
  scene.view.pan(msAt(scene, (was1 + was2) / 2) - msAt(scene, middle));
}

function wheel(event: WheelEvent, scene: Scene, x: number): void {
  const lines = event.deltaMode === 1 ? 16 : 1;
  const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
  // A stepwise diagram is part of a longer page, which the wheel must scroll.
  if (scene.model.isStepwise && !isSideways && !event.ctrlKey) return;
  event.preventDefault();
  if (isSideways && !event.ctrlKey) {
    const delta = (event.deltaX || event.deltaY) * lines;
    scene.view.pan((delta * scene.view.spanMs) / scene.layout.width);
    return;
  }
  // Browsers report a touchpad pinch as wheel events with Ctrl and small deltas.
  const strength = event.ctrlKey ? 0.01 : 0.0018;
  const delta = Math.max(-240, Math.min(240, event.deltaY * lines));
  scene.view.zoom(Math.exp(delta * strength), msAt(scene, Math.max(x, scene.layout.left)));
}

/** Lets the user drag the viewport frame in the overview strip, or move the frame with a click. */
export function listenToOverview(overview: Overview, scene: Scene): void {
  const { canvas } = overview;
  let drag: { readonly pointer: number; readonly offsetMs: number } | null = null;
  const msOf = (event: PointerEvent) =>
    overview.msAt(event.clientX - canvas.getBoundingClientRect().left);
  const moveTo = (fromMs: number): void => {
    scene.view.set(fromMs, fromMs + scene.view.spanMs);
  };
  canvas.addEventListener('pointerdown', (event) => {
    const atMs = msOf(event);
    const { fromMs, toMs, spanMs } = scene.view;
    const isInside = atMs >= fromMs && atMs <= toMs;
    drag = { pointer: event.pointerId, offsetMs: isInside ? atMs - fromMs : spanMs / 2 };
    canvas.setPointerCapture(event.pointerId);
    moveTo(atMs - drag.offsetMs);
  });
  canvas.addEventListener('pointermove', (event) => {
    if (drag?.pointer === event.pointerId) moveTo(msOf(event) - drag.offsetMs);
  });
  for (const type of ['pointerup', 'pointercancel'] as const) {
    canvas.addEventListener(type, () => {
      drag = null;
    });
  }
  canvas.addEventListener(
    'wheel',
    (event) => {
      if (scene.model.isStepwise && !event.ctrlKey) return;
      event.preventDefault();
      const atMs = overview.msAt(event.clientX - canvas.getBoundingClientRect().left);
      scene.view.zoom(Math.exp(Math.max(-240, Math.min(240, event.deltaY)) * 0.0018), atMs);
    },
    { passive: false },
  );
}
