/** The Cut tool: dragging across the cluster view disconnects the network links that the drag crosses. */

import type { ClusterView } from './cluster-view.ts';
import { svg } from './dom.ts';
import { linksCutByDrag, type Point } from './geometry.ts';

/** The minimum drag distance, in pixels, that cuts links. A shorter drag counts as a click. */
const minDragPixels = 24;

export type OnCut = (links: readonly (readonly [string, string])[], isSplit: boolean) => void;

export class CutTool {
  readonly #view: ClusterView;
  readonly #line = svg('line', { class: 'stroke', visibility: 'hidden' });
  readonly #onCut: OnCut;
  #start: Point | null = null;
  #isSelected = false;

  constructor(view: ClusterView, onCut: OnCut) {
    this.#view = view;
    this.#onCut = onCut;
    const root = view.svg;
    root.append(this.#line);
    root.addEventListener('pointerdown', (event) => this.#begin(event));
    root.addEventListener('pointermove', (event) => this.#drag(event));
    root.addEventListener('pointerup', (event) => this.#end(event));
    root.addEventListener('pointercancel', () => this.#stop());
  }

  /** Whether the Cut tool is selected. If it is not, a touch drag scrolls the page instead of cutting links. */
  get isSelected(): boolean {
    return this.#isSelected;
  }

  set isSelected(isSelected: boolean) {
    this.#isSelected = isSelected;
    this.#view.svg.classList.toggle('cutting', isSelected);
  }

  #begin(event: PointerEvent): void {
    const isOnBackground =
      event.target instanceof Element && event.target.closest('.node, .envelope') === null;
    if (
      event.button !== 0 ||
      (!this.#isSelected && (event.pointerType === 'touch' || !isOnBackground))
    )
      return;
    this.#start = this.#view.pointOf(event);
  }

  #drag(event: PointerEvent): void {
    if (this.#start === null) return;
    const { x, y } = this.#view.pointOf(event);
    // Capture the pointer only once it has moved, because capturing would redirect plain clicks away from their target.
    if (Math.hypot(x - this.#start.x, y - this.#start.y) < minDragPixels / 3) return;
    this.#view.svg.setPointerCapture(event.pointerId);
    const { links } = linksCutByDrag(this.#view.geometry, this.#start, { x, y });
    this.#line.setAttribute('x1', String(this.#start.x));
    this.#line.setAttribute('y1', String(this.#start.y));
    this.#line.setAttribute('x2', String(x));
    this.#line.setAttribute('y2', String(y));
    this.#line.setAttribute('visibility', 'visible');
    this.#mark(links);
  }

  #mark(links: readonly (readonly [string, string])[]): void {
    const names = links.map((link) => link.join(' '));
    for (const link of this.#view.svg.querySelectorAll('[data-link]')) {
      link.classList.toggle('doomed', names.includes(link.getAttribute('data-link') ?? ''));
    }
  }

  #end(event: PointerEvent): void {
    const start = this.#start;
    if (start === null) return;
    const end = this.#view.pointOf(event);
    this.#stop();
    if (Math.hypot(end.x - start.x, end.y - start.y) < minDragPixels) return;
    const { links, isSplit } = linksCutByDrag(this.#view.geometry, start, end);
    if (links.length > 0) this.#onCut(links, isSplit);
  }

  #stop(): void {
    this.#start = null;
    this.#line.setAttribute('visibility', 'hidden');
    this.#mark([]);
  }
}
