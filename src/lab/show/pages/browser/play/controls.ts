/** The controls for faults and requests. They are native form elements, so they work by keyboard. */

import { element } from '../../../../../observe/pages/browser/parts/data.ts';
import { draw, type Shape, shape } from '../../../../../observe/pages/browser/parts/shapes.ts';
import { cut } from '../../../../../observe/pages/cluster/links.ts';
import type { NodeAtMoment } from '../../../../../observe/pages/cluster/moment.ts';
import type { Action, NodeAction, PlayState, RequestAction, Scalar } from '../../play/protocol.ts';

export type Perform = (...actions: Action[]) => Promise<void>;

const persistenceTexts: { readonly [Kind in PlayState['persistence']]: string } = {
  kept: 'A killed node keeps its term, vote and log in files, and restarts with them.',
  lost: 'A kill loses the node’s term, vote and log, because of --in-memory. After its restart, even a correct Raft can lose writes.',
  unknown:
    'A kill loses the node’s state unless your program writes it to files; the course’s skeletons do not. After its restart, even a correct Raft can lose writes. A pause is always safe.',
};

const field = (id: string): HTMLInputElement => element(`#${id}`);

export class Controls {
  #nodes: readonly NodeAtMoment[] = [];

  constructor(perform: Perform) {
    const toggleLink = (node: string, peer: string): Promise<void> =>
      perform({ kind: this.#isCut(node, peer) ? 'restore' : 'cut', node, peer });
    element('#processes').addEventListener('click', ({ target, detail: clicks }) => {
      if (!(target instanceof HTMLButtonElement) || target.ariaDisabled === 'true') return;
      // A button turns into its opposite, so the second click of a double-click would undo the first.
      if (clicks > 1) return;
      void perform({ kind: target.name as NodeAction, node: target.value });
    });
    // Listen for `mousedown` rather than `click`: a redraw may replace the arrow before the mouse button is released.
    element('#picture').addEventListener('mousedown', ({ target, button, detail: clicks }) => {
      if (!(target instanceof Element) || button !== 0 || clicks > 1) return;
      const { from, to, node } =
        target.closest<SVGElement>('[data-from], [data-node]')?.dataset ?? {};
      if (from !== undefined && to !== undefined) void toggleLink(from, to);
      if (node !== undefined) field('target').value = node;
    });
    field('link').addEventListener('click', () =>
      toggleLink(field('node').value, field('peer').value),
    );
    field('heal').addEventListener('click', () => perform({ kind: 'heal' }));
    field('stop').addEventListener('click', () => perform({ kind: 'stop' }));
    field('latency').addEventListener('change', () =>
      perform({ kind: 'latency', ms: field('latency').valueAsNumber }),
    );
    field('operation').addEventListener('change', showRequestFields);
    element('#request').addEventListener('submit', (event) => {
      event.preventDefault();
      void perform(readRequest());
    });
    showRequestFields();
  }

  show({ current, persistence, latencyMs }: PlayState): void {
    this.#nodes = current;
    draw(element('#processes'), current.flatMap(processRow));
    element('#persistence').textContent = persistenceTexts[persistence];
    element('#persistence').className = persistence === 'kept' ? 'soft' : 'alarm';
    field('link').textContent = this.#isCut(field('node').value, field('peer').value)
      ? 'Restore'
      : 'Cut';
    if (document.activeElement !== field('latency')) field('latency').valueAsNumber = latencyMs;
    element('#latency-text').textContent = `${latencyMs} ms`;
    element('#latency-help').hidden = latencyMs === 0;
  }

  #isCut(node: string, peer: string): boolean {
    const position = this.#nodes.findIndex((it) => it.node === peer);
    return this.#nodes.find((it) => it.node === node)?.links[position] === cut;
  }
}

/**
 * Renders a node's isolate, pause and kill buttons. A button toggles in place and uses `aria-disabled` instead of
 * `disabled`, so that it keeps the keyboard focus.
 */
function processRow({ node, state, absence, links, isDeposed }: NodeAtMoment): Shape[] {
  const toggle = (
    fault: NodeAction,
    undo: NodeAction,
    isActive: boolean,
    isPossible = true,
  ): Shape => {
    const name = isActive ? undo : fault;
    const label = name.charAt(0).toUpperCase() + name.slice(1);
    const attributes = {
      type: 'button',
      name,
      value: node,
      class: isActive ? 'undo' : '',
      'aria-label': `${label} ${node}`,
      'aria-disabled': String(!isPossible),
    };
    return shape(
      'button',
      fault === 'kill' ? { 'aria-describedby': 'persistence', ...attributes } : attributes,
      label,
    );
  };
  const cuts = [...links].filter((mark) => mark === cut).length;
  const isRunning = absence === null || absence === 'paused';
  return [
    shape(
      'strong',
      { title: 'A star marks the leader' },
      state?.role === 'leader' && isRunning && !isDeposed ? `${node} ★` : node,
    ),
    toggle('isolate', 'reconnect', cuts > 0 && cuts === links.length - 1, links.length > 1),
    toggle('pause', 'resume', absence === 'paused', isRunning),
    toggle('kill', 'restart', absence === 'down'),
  ];
}

function showRequestFields(): void {
  const operation = field('operation').value;
  for (const [id, isUsed] of Object.entries({
    from: operation === 'cas',
    value: operation !== 'read',
  })) {
    field(id).disabled = !isUsed;
    field(id).parentElement?.toggleAttribute('hidden', !isUsed);
  }
}

function readRequest(): RequestAction {
  const kind = field('operation').value;
  const common = { node: field('target').value, key: scalarIn('key') };
  if (kind === 'read') return { kind, ...common };
  if (kind === 'cas') return { kind, ...common, from: scalarIn('from'), value: scalarIn('value') };
  return { kind: 'write', ...common, value: scalarIn('value') };
}

/** Reads an input field. Returns a number if the field holds an integer, and a string otherwise. */
function scalarIn(id: string): Scalar {
  const text = field(id).value.trim();
  return /^(0|-?[1-9]\d{0,14})$/.test(text) ? Number(text) : text;
}
