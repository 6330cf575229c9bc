/** Injects the faults that the user chooses. An action that changes nothing is ignored. */

import { isDeepStrictEqual } from 'node:util';
import type { FaultEvent } from '../../../model/faults/nemesis.ts';
import type { Grudge, MaelstromNetwork } from '../../../model/network/maelstrom-network.ts';
import type { NodeAction } from '../../../show/pages/play/protocol.ts';
import type { Cluster } from '../cluster.ts';

export interface ManualNemesisOptions {
  readonly nodes: readonly string[];
  readonly network: MaelstromNetwork;
  readonly cluster: Cluster;
  readonly onFault: (event: FaultEvent) => void;
}

export class ManualNemesis {
  readonly #options: ManualNemesisOptions;
  #grudge: Grudge;

  constructor(options: ManualNemesisOptions) {
    this.#options = options;
    this.#grudge = new Map(options.nodes.map((node) => [node, new Set()]));
  }

  perform(action: NodeAction, node: string): void {
    const { cluster, onFault } = this.#options;
    const nodes = [node];
    switch (action) {
      case 'isolate':
        return this.#setLinks(true, (ends) => ends.includes(node));
      case 'reconnect':
        return this.#reconnect(node);
      case 'pause':
        if (cluster.pause(nodes).length > 0) onFault({ f: 'pause', target: 'manual', nodes });
        return;
      case 'resume':
        if (cluster.resume(nodes).length > 0) onFault({ f: 'resume', nodes });
        return;
      case 'kill':
        // Killing a paused node also ends its pause, so record a resume event first.
        if (cluster.conditionOf(node) === 'paused') onFault({ f: 'resume', nodes });
        if (cluster.kill(nodes).length > 0) onFault({ f: 'kill', target: 'manual', nodes });
        return;
      case 'restart':
        if (cluster.restart(nodes).length > 0) onFault({ f: 'start', nodes });
        return;
    }
  }

  /** Cuts or restores the link between two nodes, in both directions. */
  setLink(node: string, peer: string, isCut: boolean): void {
    this.#setLinks(isCut, (ends) => ends.includes(node) && ends.includes(peer));
  }

  heal(): void {
    this.#setLinks(false, () => true);
    for (const node of this.#options.nodes) {
      this.perform('resume', node);
      this.perform('restart', node);
    }
  }

  /**
   * Restores a node's links, except to nodes that are themselves isolated. If all other nodes are isolated, connects to
   * them anyway.
   */
  #reconnect(node: string): void {
    const others = this.#options.nodes.filter((it) => it !== node);
    const connected = others.filter((it) => this.#grudge.get(it)?.size !== others.length);
    const peers = connected.length > 0 ? connected : others;
    this.#setLinks(false, (ends) => ends.includes(node) && ends.some((it) => peers.includes(it)));
  }

  #setLinks(isCut: boolean, isAffected: (ends: readonly string[]) => boolean): void {
    const { nodes, network, onFault } = this.#options;
    const blockedAt = (node: string): string[] =>
      nodes.filter(
        (peer) =>
          peer !== node && (isAffected([node, peer]) ? isCut : this.#grudge.get(node)?.has(peer)),
      );
    const grudge = new Map(nodes.map((node) => [node, new Set(blockedAt(node))]));
    if (isDeepStrictEqual(grudge, this.#grudge)) return;
    this.#grudge = grudge;
    if ([...grudge.values()].some(({ size }) => size > 0)) {
      network.partition(grudge);
      onFault({ f: 'start-partition', shape: 'manual', grudge });
    } else {
      network.heal();
      onFault({ f: 'stop-partition' });
    }
  }
}
