/** Shows the space used by each prefix. The member measures it, and reports its progress. */

import { formatAmount, formatCount } from '../../format.ts';
import { element } from '../parts/data.ts';
import { row, type Shape, shape } from '../parts/shapes.ts';
import { type Gateway, reasonOf } from './gateway.ts';
import { fragmentOf } from './key-selection.ts';
import type { SpaceResponse, Usage } from './responses.ts';
import { drawTable } from './table.ts';
import { shortKeyText } from './text.ts';

const size = (bytes = '0'): string => formatAmount(Number(bytes), 'bytes');

export class Space {
  readonly #gateway: Gateway;
  #call = new AbortController();

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    element('#measure').addEventListener('click', () => void this.show(true));
  }

  /** Fetches and shows the space usage. If `fresh` is set, the member measures again even if it has a recent result. */
  async show(fresh = false): Promise<void> {
    this.#call.abort();
    this.#call = new AbortController();
    const { signal } = this.#call;
    const measured = element('#measured');
    measured.textContent = 'Measuring …';
    element('#space-refusal').textContent = '';
    try {
      const responses = this.#gateway.stream<SpaceResponse>('browse/space', { fresh }, signal);
      for await (const { header, read_bytes, total, largest = [] } of responses) {
        if (total === undefined) {
          measured.textContent = `Measuring: ${size(read_bytes)} so far …`;
          continue;
        }
        measured.textContent =
          `At revision ${formatCount(Number(header?.revision))}, the keys that you can read use ` +
          `${size(total.bytes)} of the quota, ${size(total.history_bytes)} of it as history.`;
        drawUsages(total, largest);
      }
    } catch (error) {
      if (signal.aborted) return;
      measured.textContent = '';
      element('#space-refusal').textContent = reasonOf(error);
      drawUsages({}, []);
    }
  }
}

/** A node of the space usage tree: a key, or a prefix with the largest prefixes and keys under it. */
interface UsageNode {
  readonly name: string;
  readonly usage: Usage;
  readonly children: UsageNode[];
}

/** Arranges the largest prefixes and keys in a tree. `largest` must be sorted by name. */
function treeOf(total: Usage, largest: readonly Usage[]): UsageNode {
  const root: UsageNode = { name: '', usage: total, children: [] };
  const branches = [root];
  for (const usage of largest) {
    const branch = { name: atob(usage.name ?? ''), usage, children: [] };
    const parent = branches.findLast(
      (one) => one.usage.is_key !== true && branch.name.startsWith(one.name),
    );
    parent?.children.push(branch);
    branches.push(branch);
  }
  return root;
}

function drawUsages(total: Usage, largest: readonly Usage[]): void {
  const percent = (bytes: number): number => (100 * bytes) / Number(total.bytes);
  const rowsOf = ({ name, usage, children }: UsageNode, depth: number): Shape[] => {
    const [bytes, history] = [Number(usage.bytes), Number(usage.history_bytes ?? 0)];
    const href = fragmentOf(usage.is_key === true ? { key: name } : { prefix: name });
    const style = `margin-left:${Math.min(depth, 6) * 0.7}em`;
    const text = shortKeyText(name) + (usage.is_key === true || name.endsWith('/') ? '' : '…');
    const parentRow = row('td', [
      shape('a', { class: 'name', href, style }, name === '' ? 'all keys' : text),
      shape('div', { class: 'bar' }, [
        shape('i', { class: 'present', style: `width:${percent(bytes - history)}%` }),
        shape('i', { class: 'earlier', style: `width:${percent(history)}%` }),
      ]),
      size(usage.bytes),
      `${percent(bytes).toFixed(1)} %`,
      size(usage.history_bytes),
      formatCount(Number(usage.keys ?? 0)),
    ]);
    const bySize = children.toSorted((a, b) => Number(b.usage.bytes) - Number(a.usage.bytes));
    return [parentRow, ...bySize.flatMap((branch) => rowsOf(branch, depth + 1))];
  };
  const rows = total.bytes === undefined ? [] : rowsOf(treeOf(total, largest), 0);
  drawTable('#space', ['prefix', '', 'size', 'share', 'history', 'keys'], rows);
  element('#space-legend').hidden = rows.length === 0;
}
