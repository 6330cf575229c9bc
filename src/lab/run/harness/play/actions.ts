/** Validates the actions (faults and client requests) posted by the interactive `--play` page. */

import { isJsonObject, type Json } from '../../../../machine/json.ts';
import {
  type Action,
  maxLatencyMs,
  maxValueLength,
  nodeActions,
  type Scalar,
} from '../../../show/pages/play/protocol.ts';

/** An action is invalid, or exceeds a limit. The message is shown on the page. */
export class RejectedAction extends Error {}

/**
 * Parses and validates the JSON array of actions that the `--play` page posts.
 *
 * @throws RejectedAction
 */
export function parseActions(text: string, nodes: readonly string[]): Action[] {
  let json: Json;
  try {
    json = JSON.parse(text);
  } catch {
    throw new RejectedAction('the body is not valid JSON');
  }
  if (!Array.isArray(json)) throw new RejectedAction('the body must be an array of actions');
  return json.map((item) => parseAction(item, nodes));
}

function parseAction(json: Json, nodes: readonly string[]): Action {
  if (!isJsonObject(json)) throw new RejectedAction('an action must be an object');
  const node = (name = 'node'): string => {
    const found = nodes.find((it) => it === json[name]);
    if (found === undefined) throw new RejectedAction(`${name} must be one of ${nodes.join(', ')}`);
    return found;
  };
  const scalar = (name: string): Scalar => {
    const value = json[name];
    if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
    if (typeof value === 'string' && value.length <= maxValueLength) return value;
    throw new RejectedAction(
      `${name} must be an integer, or a string of at most ${maxValueLength} characters`,
    );
  };
  const { kind, ms } = json;
  const nodeAction = nodeActions.find((it) => it === kind);
  if (nodeAction !== undefined) return { kind: nodeAction, node: node() };
  switch (kind) {
    case 'heal':
    case 'stop':
      return { kind };
    case 'cut':
    case 'restore':
      if (node() === node('peer')) throw new RejectedAction('node and peer must be different');
      return { kind, node: node(), peer: node('peer') };
    case 'latency':
      if (typeof ms === 'number' && ms >= 0 && ms <= maxLatencyMs) return { kind, ms };
      throw new RejectedAction(`ms must be a number from 0 to ${maxLatencyMs}`);
    case 'read':
      return { kind, node: node(), key: scalar('key') };
    case 'write':
      return { kind, node: node(), key: scalar('key'), value: scalar('value') };
    case 'cas':
      return {
        kind,
        node: node(),
        key: scalar('key'),
        from: scalar('from'),
        value: scalar('value'),
      };
    default:
      throw new RejectedAction(`unknown action ${JSON.stringify(kind)}`);
  }
}
