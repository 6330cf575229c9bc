/** Sends each node its setup request, such as its neighbours, before clients begin. */

import type { Clock } from '../../../replica/index.ts';
import type { SetUpRequest } from '../../check/workloads/workload-definition.ts';
import type { MaelstromNetwork } from '../../model/network/maelstrom-network.ts';
import { Client } from '../../model/workload/client.ts';
import { MalformedReply } from '../../model/workload/workload.ts';
import { ClusterFailure } from './cluster.ts';
import type { SentRequest } from './unanswered.ts';

export interface SetUpOptions {
  readonly network: MaelstromNetwork;
  readonly clock: Clock;
  readonly nodes: readonly string[];
  readonly requestFor: (node: string) => SetUpRequest;
  /** Explains to the user why a node has not answered. */
  readonly explainMissingReply: (node: string, sentRequest: SentRequest) => string;
}

/** The default timeout of Maelstrom's clients. */
const timeoutMs = 5000;

/** The first client ID for setup requests, far above the IDs of the workload's clients. */
const firstClient = 1_000_000;

/**
 * Sends the requests to all nodes at the same time.
 *
 * @throws ClusterFailure when a node does not answer, or gives a wrong answer
 */
export async function setUpNodes(options: SetUpOptions): Promise<void> {
  const { network, clock, nodes, requestFor, explainMissingReply } = options;
  const setUpNode = async (node: string, position: number): Promise<void> => {
    const { request, accept } = requestFor(node);
    const { type } = request;
    const client = new Client(network, clock, `c${firstClient + position}`);
    const reply = await client.call(node, request, timeoutMs);
    if (reply === null) {
      const why = explainMissingReply(node, { client: client.name, type, msgId: 1 });
      throw new ClusterFailure(
        `node ${node} did not answer ${type} within ${timeoutMs} ms\n${why}`,
      );
    }
    try {
      accept(reply);
    } catch (error) {
      if (!(error instanceof MalformedReply)) throw error;
      throw new ClusterFailure(`node ${node} sent an invalid reply to ${type}: ${error.message}`);
    }
  };
  await Promise.all(nodes.map(setUpNode));
}
