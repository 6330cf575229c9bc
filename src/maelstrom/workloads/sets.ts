/** The common part of g-set and broadcast: elements are added and never removed. */

import type { Json } from '../../machine/json.ts';
import {
  type AddElement,
  type ReadSet,
  type SetMachine,
  type SetResult,
  setKit,
} from '../../machine/set.ts';
import { malformed } from '../errors.ts';
import { abbreviate } from '../malformed-line-log.ts';
import type { Body } from '../message.ts';
import { asString, field, membersField } from '../request-fields.ts';
import type { Asked, RequestType, Workload } from '../workload.ts';

export type SetWorkload = Workload<AddElement, ReadSet, SetResult, readonly Json[], SetMachine>;
type SetRequest = RequestType<AddElement, ReadSet, SetResult>;

/** @param name the field that contains the new element */
export function addRequest(type: string, name: string): SetRequest {
  return {
    toOperation: (body) => ({
      kind: 'command',
      command: { kind: 'add', element: field(body, name) },
    }),
    toReply: () => ({ type: `${type}_ok` }),
  };
}

/** @param name the reply field that lists the elements */
export function readRequest(name: string): SetRequest {
  return {
    toOperation: () => ({ kind: 'query', query: { kind: 'read' } }),
    toReply: (result) => ({
      type: 'read_ok',
      [name]: result.kind === 'elements' ? result.elements : [],
    }),
  };
}

/** g-set: a set that only grows. A read returns all earlier additions, in the order of the log. */
export const gSet: SetWorkload = {
  name: 'g-set',
  machine: setKit,
  requests: { add: addRequest('add', 'element'), read: readRequest('value') },
};

/**
 * The broadcast workload: once any node has acknowledged a message, reads on all nodes return it. Messages are
 * replicated through Raft, so Maelstrom's suggested topology is ignored.
 */
export const broadcast: SetWorkload = {
  name: 'broadcast',
  machine: setKit,
  requests: {
    topology: { toOperation: checkTopology, toReply: () => ({ type: 'topology_ok' }) },
    broadcast: addRequest('broadcast', 'message'),
    read: readRequest('messages'),
  },
};

function checkTopology(body: Body): Asked<AddElement, ReadSet> {
  for (const [node, neighbors] of membersField(body, 'topology')) {
    const name = `topology of ${abbreviate(node)}`;
    if (!Array.isArray(neighbors)) throw malformed(`${name} is not an array`);
    for (const neighbor of neighbors) asString(neighbor, `a node in the ${name}`);
  }
  return { kind: 'nothing', reply: { type: 'topology_ok' } };
}
