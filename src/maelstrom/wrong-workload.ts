/** Recognizes requests that belong to another workload, to tell the user which node to start instead. */

import { errorCodes, RpcError } from './errors.ts';
import type { Body } from './message.ts';

/** The workloads whose clients send such a request. (Maelstrom's doc/workloads.md) */
function workloadsSending(body: Body): readonly string[] {
  switch (body.type) {
    case 'echo':
      return ['echo'];
    case 'generate':
      return ['unique-ids'];
    case 'topology':
    case 'broadcast':
      return ['broadcast'];
    case 'send':
    case 'poll':
    case 'commit_offsets':
    case 'list_committed_offsets':
      return ['kafka'];
    case 'write':
    case 'cas':
      return ['lin-kv'];
    case 'read':
      return 'key' in body ? ['lin-kv'] : ['broadcast', 'g-set', 'g-counter', 'pn-counter'];
    case 'add':
      return workloadsAdding(body);
    case 'txn':
      return workloadsTransacting(body);
    default:
      return [];
  }
}

function workloadsAdding({ element, delta }: Body): readonly string[] {
  if (element !== undefined) return ['g-set'];
  if (typeof delta !== 'number') return [];
  return delta < 0 ? ['pn-counter'] : ['g-counter', 'pn-counter'];
}

function workloadsTransacting({ txn }: Body): readonly string[] {
  const has = (f: string): boolean => Array.isArray(txn) && txn.some((step) => step?.[0] === f);
  if (has('append') === has('w')) return ['txn-list-append', 'txn-rw-register'];
  return has('w') ? ['txn-rw-register'] : ['txn-list-append'];
}

/**
 * Returns a function that adds a hint to an error if the failed request belongs to a different workload. The hint gives
 * the command line that serves that workload, and is logged once. Other errors are returned unchanged.
 */
export function createWorkloadHinter(
  served: string,
  log: (line: string) => void,
): (error: RpcError, body: Body) => RpcError {
  const logged = new Set<string>();
  return (error, body) => {
    const { code, message } = error;
    if (code !== errorCodes.notSupported && code !== errorCodes.malformedRequest) return error;
    const names = workloadsSending(body);
    if (names.length === 0 || names.includes(served)) return error;
    const commands = names.map((name) => `\`raft-node --machine ${name}\``).join(' or ');
    const flags = `--bin bin/raft-node -- --machine ${names.length === 1 ? names[0] : 'NAME'}`;
    const text = `${message}. This node serves ${served}, but the request is for ${commands}. End the test's command with: ${flags}`;
    if (!logged.has(commands)) log(text);
    logged.add(commands);
    return new RpcError(code, text);
  };
}
