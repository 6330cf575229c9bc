/**
 * Lets the nodes of a cluster find each other's HTTP ports. A node normally listens on the base port plus its index in
 * the node list. Since that port may be in use, each node records its actual port in the test run's temporary
 * directory.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../common/message-of.ts';
import type { MaelstromNode } from '../node.ts';
import { nodeDirectory, removeEndedRuns } from '../quirks/run-data.ts';

export class PortRegistry {
  readonly #node: Pick<MaelstromNode, 'id' | 'nodeIds' | 'log'>;
  readonly #runDirectory: string;
  readonly #basePort: number;
  #ownPort: number | null = null;

  /** @param basePort 0 if each node takes any free port */
  constructor(
    node: Pick<MaelstromNode, 'id' | 'nodeIds' | 'log'>,
    runDirectory: string,
    basePort: number,
  ) {
    this.#node = node;
    this.#runDirectory = runDirectory;
    this.#basePort = basePort;
  }

  /** Publishes this node's port. A failure is logged. */
  publish(port: number): void {
    this.#ownPort = port;
    try {
      removeEndedRuns();
      const file = this.#fileOf(this.#node.id);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, String(port));
    } catch (error) {
      this.#node.log(
        `metrics: cannot publish the HTTP port of this node to the other nodes: ${messageOf(error)}`,
      );
    }
  }

  /** Returns a node's HTTP port, or null if it is unknown. */
  portOf(node: string): number | null {
    if (node === this.#node.id) return this.#ownPort;
    const position = this.#node.nodeIds.indexOf(node);
    if (position < 0) return null;
    return (
      this.#publishedPort(node) ?? (this.#basePort === 0 ? null : asPort(this.#basePort + position))
    );
  }

  #publishedPort(node: string): number | null {
    try {
      return asPort(Number(readFileSync(this.#fileOf(node), 'utf8')));
    } catch {
      return null;
    }
  }

  #fileOf(node: string): string {
    return join(nodeDirectory(this.#runDirectory, node), 'port');
  }
}

function asPort(value: number): number | null {
  return Number.isInteger(value) && value > 0 && value <= 65_535 ? value : null;
}
