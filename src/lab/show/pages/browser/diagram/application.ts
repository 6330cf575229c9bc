/** Handles user input on the space-time diagram page, and updates the page. */

import { element } from '../../../../../observe/pages/browser/parts/data.ts';
import { firstAbove } from '../../../../model/collections.ts';
import { Canvases } from './canvases.ts';
import { chainOf, coneOf } from './causes.ts';
import { Controls, fillJumpMenu } from './controls.ts';
import { DetailPanel } from './detail-panel.ts';
import { EventsTable } from './events-table.ts';
import { type FragmentTarget, readFragment, writeFragment } from './fragment.ts';
import { listenToInput } from './input.ts';
import { type JumpCategory, jumpsOf, nextJumpTarget } from './jumps.ts';
import type { Model } from './model.ts';
import { type CausalHighlight, msAt, type Scene, type Selection, startTimeOf } from './scene.ts';
import { formatRange, formatTimestamp } from './times.ts';

/** The maximum visible time span after jumping to an event, in milliseconds. */
const jumpSpanMs = 400;

export class Application {
  readonly canvases: Canvases;
  readonly #scene: Scene;
  readonly #controls: Controls;
  readonly #detail: DetailPanel;
  readonly #table: EventsTable;
  readonly #jumps: readonly JumpCategory[];
  #debounceTimer = 0;
  /** The URL fragment that this page last wrote or navigated to. */
  #fragment = location.hash;

  constructor(model: Model) {
    this.canvases = new Canvases(model);
    this.#scene = this.canvases.scene;
    this.#controls = new Controls(model, (filter) => this.canvases.filter(filter));
    const show = (selection: Selection): void => this.show(selection);
    this.#detail = new DetailPanel(element('#detail'), this.#scene, show);
    this.#table = new EventsTable(element('#events'), this.#scene, show);
    this.#jumps = jumpsOf(model);
    fillJumpMenu(this.#jumps);
    collapseToolsOnSmallScreens();
    this.#listen();
    this.#detail.show(null);
    this.#open(readFragment(location.hash));
    this.#scene.view.finishAnimation();
    this.canvases.onChange = () => this.#onViewChange();
    this.#onViewChange();
  }

  /** Sets the selection, or clears it with null. The view does not move. */
  select(selection: Selection | null): void {
    this.#scene.selection = selection;
    this.#scene.related = this.#relatedTo(selection);
    this.#detail.show(selection);
    const heading = element('#detail').querySelector('h2')?.textContent ?? 'nothing selected';
    element('#status').textContent = heading;
    this.#writeFragment();
    this.canvases.scheduleDraw();
  }

  /** Selects an item, centres the view on it, and zooms in far enough to see it. */
  show(selection: Selection, spanMs: number | null = null): void {
    if (selection.kind === 'message' && !this.#passesFilter(selection.message))
      this.#controls.clearFilters();
    this.select(selection);
    const { view } = this.#scene;
    const atMs = startTimeOf(selection, this.#scene);
    if (atMs === null) return;
    const lengthMs = durationOf(selection, this.#scene);
    const closeEnoughMs = Math.min(view.goalSpanMs, jumpSpanMs);
    const visibleMs = spanMs ?? Math.max(closeEnoughMs, lengthMs * 1.5);
    view.centre(lengthMs < visibleMs ? atMs + lengthMs / 2 : atMs, visibleMs);
  }

  #passesFilter(message: number): boolean {
    const { shown, model } = this.#scene;
    const index = shown[model.messages.group[message] ?? 0];
    const members = index?.members ?? new Int32Array();
    return members[firstAbove(members.length, (at) => (members[at] ?? 0) >= message)] === message;
  }

  #relatedTo(selection: Selection | null): CausalHighlight | null {
    const { model } = this.#scene;
    if (selection === null) return null;
    if (selection.kind === 'message') {
      const { message } = selection;
      const { from, to, sentMs, endMs } = model.messages;
      const isReceived = model.wasReceived(message);
      const cone = coneOf(
        model,
        { node: from[message] ?? 0, atMs: sentMs[message] ?? 0 },
        isReceived ? { node: to[message] ?? 0, atMs: endMs[message] ?? 0 } : null,
      );
      return { chain: chainOf(model, message), cone };
    }
    if (selection.kind === 'operation') {
      const { node, invokedMs, completedMs } = selection.operation;
      const cone = coneOf(model, { node, atMs: completedMs }, { node, atMs: invokedMs });
      return { chain: new Set(), cone };
    }
    if (selection.kind !== 'span' && selection.kind !== 'mark') return null;
    const { node } = selection.kind === 'span' ? selection.span : selection.mark;
    const atMs = selection.kind === 'span' ? selection.span.fromMs : selection.mark.atMs;
    return node < 0
      ? null
      : { chain: new Set(), cone: coneOf(model, { node, atMs }, { node, atMs }) };
  }

  #listen(): void {
    listenToInput(this.canvases, {
      select: (selection) => this.select(selection),
      show: (selection) => this.show(selection),
      step: (by) => this.step(by),
    });
    element('#first').addEventListener('click', () => this.step('first'));
    const cone = element<HTMLInputElement>('#cone');
    cone.addEventListener('change', () => {
      this.#scene.isConeShown = cone.checked;
      this.canvases.scheduleDraw();
    });
    element('#go').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#goToInput();
    });
    addEventListener('hashchange', () => {
      if (location.hash === this.#fragment) return;
      this.#fragment = location.hash;
      this.#navigateTo(readFragment(location.hash));
    });
  }

  /** Jumps to the next, previous or first event of the kind that is chosen in the "Go to" menu. */
  step(by: 1 | -1 | 'first'): void {
    const name = element<HTMLSelectElement>('#jump').value;
    const jump = this.#jumps.find((one) => one.name === name);
    if (jump === undefined) return;
    const { selection, view } = this.#scene;
    const nowMs =
      (selection === null ? null : startTimeOf(selection, this.#scene)) ?? view.centreMs;
    const stop = by === 'first' ? (jump.targets[0] ?? null) : nextJumpTarget(jump, nowMs, by);
    if (stop === null) {
      const where = by === 1 ? 'after' : 'before';
      this.#showStatus(`no ${jump.label} ${where} ${formatTimestamp(nowMs)}`);
      return;
    }
    this.show(stop.selection);
  }

  #goToInput(): void {
    const input = element<HTMLInputElement>('#go-value');
    const kind = element<HTMLSelectElement>('#go-kind').value;
    const value = Number(input.value.replace(',', '.'));
    if (input.value.trim() === '' || !Number.isFinite(value)) {
      this.#showStatus(`not a number: ${input.value}`);
      return;
    }
    if (kind === 'index' && (value < 1 || !Number.isInteger(value))) {
      this.#showStatus(`log index must be a positive integer: ${input.value}`);
      return;
    }
    if (kind === 'ms') this.show({ kind: 'moment', atMs: value, node: null });
    else if (kind === 'index') this.show({ kind: 'index', index: value });
    else if (kind === 'operation') this.#showOperation(value, null);
    else this.#showTerm(value);
  }

  #showOperation(id: number, spanMs: number | null): void {
    const operation = this.#scene.model.operations.find((one) => one.id === id);
    if (operation === undefined) this.#showStatus(`operation ${id} not found in this diagram`);
    else this.show({ kind: 'operation', operation }, spanMs);
  }

  /** Jumps to the first time that any node reached `term`. */
  #showTerm(term: number): void {
    const spans = this.#scene.model.spans.flat().filter((span) => span.term >= term);
    const first = spans.sort((a, b) => a.fromMs - b.fromMs)[0];
    if (first === undefined) this.#showStatus(`no node reached term ${term}`);
    else this.show({ kind: 'span', span: first });
  }

  #showStatus(text: string): void {
    element('#found').textContent = text;
    element('#status').textContent = text;
  }

  /** Sets the initial view from the URL fragment. If the URL has no fragment, zooms in on the first election. */
  #open(target: FragmentTarget): void {
    const { model, view } = this.#scene;
    const election = firstElection(model);
    const isChosen = Object.values(target).some((part) => part !== null);
    if (isChosen || election === null) return this.#navigateTo(target);
    const { fromMs, toMs } = election;
    view.centre((fromMs + toMs) / 2, Math.max(jumpSpanMs, 1.4 * (toMs - fromMs)));
  }

  /** Navigates to the target of a URL fragment. */
  #navigateTo(target: FragmentTarget): void {
    const { model, view } = this.#scene;
    const { ms, operation, message, index, node, span } = target;
    if (message !== null && message < model.messages.count) {
      this.show({ kind: 'message', message }, span);
    } else if (operation !== null) {
      this.#showOperation(operation, span);
    } else if (index !== null) {
      this.show({ kind: 'index', index }, span);
    } else if (ms !== null) {
      const lane = node === null ? -1 : model.nodes.indexOf(node);
      const roleSpan = lane < 0 ? null : model.spanAt(lane, ms);
      // If one of the node's role spans starts exactly at the linked time, select that span, because this page links to
      // a span by its start time. Links from other pages refer only to a time.
      const startsSpan = roleSpan !== null && Math.abs(roleSpan.fromMs - ms) < 0.001;
      if (startsSpan) this.show({ kind: 'span', span: roleSpan }, span);
      else this.show({ kind: 'moment', atMs: ms, node: lane < 0 ? null : lane }, span);
    }
    const { selection } = this.#scene;
    const beginMs = selection === null ? null : startTimeOf(selection, this.#scene);
    const lengthMs = selection === null ? 0 : durationOf(selection, this.#scene);
    const isIn = (atMs: number, fromMs: number) =>
      atMs >= fromMs - 1 && atMs <= fromMs + lengthMs + 1;
    const isVisible = ms === null || (beginMs !== null && isIn(ms, beginMs));
    if (!isVisible) view.centre(ms, span ?? Math.min(view.goalSpanMs, jumpSpanMs));
  }

  #writeFragment(): void {
    const { selection, view, model } = this.#scene;
    const target: { -readonly [Field in keyof FragmentTarget]?: FragmentTarget[Field] } = {};
    if (selection !== null) target.ms = startTimeOf(selection, this.#scene) ?? view.centreMs;
    if (selection?.kind === 'message') target.message = selection.message;
    if (selection?.kind === 'operation') target.operation = selection.operation.id;
    if (selection?.kind === 'index') target.index = selection.index;
    const node = selection === null ? null : nodeOf(selection);
    if (node !== null && node >= 0) target.node = model.nameOf(node);
    if (selection !== null) target.span = view.goalSpanMs;
    const fragment = selection === null ? '' : writeFragment(target);
    // Do not overwrite a URL that the user has just edited: its `hashchange` event has not been handled yet.
    if (location.hash !== this.#fragment || fragment === this.#fragment) return;
    history.replaceState(
      null,
      '',
      fragment === '' ? location.pathname + location.search : fragment,
    );
    this.#fragment = location.hash;
  }

  /** Updates the time range label after the view changes. Updates of the event table and the URL are debounced. */
  #onViewChange(): void {
    const { view } = this.#scene;
    element('#seen').textContent = formatRange(view.fromMs, view.toMs);
    clearTimeout(this.#debounceTimer);
    this.#debounceTimer = setTimeout(() => {
      const { selection } = this.#scene;
      const selectedMs = selection === null ? null : startTimeOf(selection, this.#scene);
      const isVisible = selectedMs !== null && selectedMs >= view.fromMs && selectedMs <= view.toMs;
      this.#table.show(isVisible ? selectedMs : view.centreMs);
      this.#writeFragment();
    }, 120);
  }

  /** For tests: the scene, and the conversion from pixels to time. */
  get probe(): { readonly scene: Scene; readonly msAt: (x: number) => number } {
    return { scene: this.#scene, msAt: (x) => msAt(this.#scene, x) };
  }
}

/** Collapses the controls on small screens, to make room for the diagram. */
function collapseToolsOnSmallScreens(): void {
  const isSmall = matchMedia('(max-width: 600px)');
  const tools = element<HTMLDetailsElement>('#tools');
  const fold = (): void => {
    tools.open = !isSmall.matches;
  };
  isSmall.addEventListener('change', fold);
  fold();
}

/** The duration of the selected item, in milliseconds. */
function durationOf(selection: Selection, { model }: Pick<Scene, 'model'>): number {
  if (selection.kind === 'operation') {
    return selection.operation.completedMs - selection.operation.invokedMs;
  }
  if (selection.kind !== 'message') return 0;
  const { sentMs, endMs } = model.messages;
  return (endMs[selection.message] ?? 0) - (sentMs[selection.message] ?? 0);
}

function nodeOf(selection: Selection): number | null {
  switch (selection.kind) {
    case 'operation':
      return selection.operation.node;
    case 'span':
      return selection.span.node;
    case 'mark':
      return selection.mark.node;
    case 'moment':
      return selection.node;
    default:
      return null;
  }
}

/** The time range from the run's first campaign until a leader is elected; null if no node campaigned. */
function firstElection({
  spans,
}: Pick<Model, 'spans'>): { readonly fromMs: number; readonly toMs: number } | null {
  const inOrder = spans.flat().sort((a, b) => a.fromMs - b.fromMs);
  const campaign = inOrder.find(({ role }) => role === 'preCandidate' || role === 'candidate');
  if (campaign === undefined) return null;
  const { fromMs } = campaign;
  const leader = inOrder.find((span) => span.role === 'leader' && span.fromMs >= fromMs);
  return { fromMs, toMs: leader?.fromMs ?? campaign.toMs };
}
