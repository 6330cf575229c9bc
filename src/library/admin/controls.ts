/**
 * Administrative requests that only the leader can execute: membership changes and leadership transfers. Any node
 * accepts them and forwards them to the leader.
 */

import { asNodeId } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';
import { type Failure, failed, withNodePrefix } from '../errors.ts';
import { timeLimits } from '../node/time-limits.ts';
import { ControlClient } from './control-client.ts';
import {
  type ControlMessage,
  type ControlRequest,
  encodeControl,
  parseControl,
} from './control-request.ts';
import { ControlServer } from './control-server.ts';
import { LeaderControls, type LeaderControlsOptions } from './leader-controls.ts';

export interface ControlsOptions extends LeaderControlsOptions {
  readonly clock: Clock;
  /** The node's incarnation ID, which changes at each start. */
  readonly incarnation: number;
  readonly reaches: (node: string) => boolean;
  /** See `Connection.rejections`. */
  readonly rejections: () => readonly string[];
  /** Sends a control message to another node. Delivery is not guaranteed. */
  readonly sendBytes: (to: string, bytes: Uint8Array) => void;
  /** The failure that stopped this node, or null. */
  readonly haltReason: () => string | null;
}

export class Controls {
  readonly #client: ControlClient;
  readonly #server: ControlServer;

  constructor(options: ControlsOptions) {
    const { id, replica, haltReason } = options;
    const leader = new LeaderControls(options);
    const withNodeId = (failure: Failure): Failure => withNodePrefix(id, haltReason(), failure);
    const shared = {
      status: () => replica.status(),
      send: (to: string, message: ControlMessage) => options.sendBytes(to, encodeControl(message)),
      execute: async (request: ControlRequest) => {
        const failure = await leader.execute(request);
        return failure && withNodeId(failure);
      },
      failed: (...args: Parameters<typeof failed>) => withNodeId(failed(...args)),
    };
    this.#client = new ControlClient({
      ...options,
      ...shared,
      timeoutMs: () => timeLimits(options.timeoutMs, replica).timeoutMs,
      retransmitTimeoutMs: (node) => replica.measures(asNodeId(node))?.responseTimeoutMs ?? 0,
    });
    this.#server = new ControlServer(shared);
  }

  /** Executes a request on the leader. Resolves to null on success. */
  ask(request: ControlRequest): Promise<Failure | null> {
    return this.#client.submit(request);
  }

  /**
   * Handles a control message from another node.
   *
   * @throws Error when it is not valid
   */
  receive(from: string, bytes: Uint8Array): void {
    const message = parseControl(bytes);
    if (message.kind === 'ask') this.#server.receive(from, message);
    else this.#client.receive(from, message);
  }

  /** Fails all pending requests, except those that execute locally. */
  stop(): void {
    this.#client.stop();
  }
}
