/**
 * Parses the fault events in a Maelstrom history. Jepsen's `nemesis.combined` records two events per fault: first the
 * requested target, such as `:majority`, and then the result, such as `[:isolated {"n1" #{"n2"}}]` or `{"n1" :killed}`.
 */

import type { Edn } from '../../check/checker/edn.ts';
import type { NemesisEvent } from '../../model/history/history.ts';
import { formAt, isKeyword, numberIn, stripTags, textIn } from './edn-values.ts';
import { compareNatural } from './files.ts';

export class NemesisReader {
  /** The most recently requested target, such as `majority`, for each fault type. */
  readonly #requested = new Map<string, string>();
  readonly #down = new Set<string>();
  readonly #paused = new Set<string>();

  /** Returns the events of a completed fault, and none for a planned or unrecognized one. */
  read(op: Edn): NemesisEvent[] {
    const f = textIn(formAt(op, 'f')) ?? '';
    const form = formAt(op, 'value');
    const value = form === undefined ? undefined : stripTags(form);
    const common = {
      time: numberIn(formAt(op, 'time')) ?? 0,
      process: 'nemesis',
      type: 'info',
    } as const;
    const requested = textIn(value);
    const grudge = grudgeIn(value);
    if (grudge !== null) {
      const shape = this.#requested.get(f) || 'partition';
      return [{ ...common, f: 'start-partition', value: { shape, grudge } }];
    }
    if (requested === 'network-healed') return [{ ...common, f: 'stop-partition', value: null }];
    if (value?.kind !== 'map') {
      this.#requested.set(f, requested ?? '');
      return [];
    }
    const nodes = value.entries.flatMap(([node]) => textIn(node) ?? []).sort(compareNatural);
    switch (f) {
      case 'kill':
      case 'pause': {
        const affected = f === 'kill' ? this.#down : this.#paused;
        for (const node of nodes) affected.add(node);
        const target = this.#requested.get(f) || 'some';
        return [{ ...common, f, value: { target, nodes } }];
      }
      case 'start': {
        const started = removeAll(this.#down, nodes);
        for (const node of started) this.#paused.delete(node);
        // Maelstrom records a start only after the nodes have answered `init`, so they count as restarted immediately.
        return [
          { ...common, f, value: { nodes: started } },
          ...started.map(
            (node): NemesisEvent => ({ ...common, f: 'restarted', value: { node, ms: 0 } }),
          ),
        ];
      }
      case 'resume': {
        const resumed = removeAll(this.#paused, nodes).filter((node) => !this.#down.has(node));
        return [{ ...common, f, value: { nodes: resumed } }];
      }
      default:
        return [];
    }
  }
}

/**
 * Removes names from a set, and returns those that were in it. This filters Jepsen's start and resume events, which
 * also list nodes that were not down or paused.
 */
function removeAll(set: Set<string>, names: readonly string[]): string[] {
  return names.filter((name) => set.delete(name));
}

/** Parses `[:isolated {"n1" #{"n2"}}]`: for each node, the senders whose messages are dropped. */
function grudgeIn(value: Edn | undefined): { readonly [node: string]: readonly string[] } | null {
  if (value?.kind !== 'sequence' || !isKeyword(value.items[0], 'isolated')) return null;
  const map = value.items[1];
  if (map === undefined) return null;
  const form = stripTags(map);
  if (form.kind !== 'map') return null;
  return Object.fromEntries(
    form.entries.flatMap(([node, ignored]) => {
      const name = textIn(node);
      const set = stripTags(ignored);
      if (name === undefined || (set.kind !== 'set' && set.kind !== 'sequence')) return [];
      return [[name, set.items.flatMap((it) => textIn(it) ?? []).sort(compareNatural)] as const];
    }),
  );
}
