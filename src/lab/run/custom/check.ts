/**
 * Checks the history of a user's workload with the simulator's checker. The order in which the nodes applied the commands
 * must respect real time, and a fresh machine must give each client's reply in that order.
 */

import { stackOf } from '../../../common/message-of.ts';
import { parseJson } from '../../../machine/json.ts';
import { type AnyCustomWorkload, withJsonDefaults } from '../../../maelstrom/custom-workload.ts';
import { errorCodes, RpcError } from '../../../maelstrom/errors.ts';
import type { Body } from '../../../maelstrom/message.ts';
import type { Asked } from '../../../maelstrom/workload.ts';
import type { LogIndex } from '../../../raft/index.ts';
import { callsOf } from '../../check/workloads/calls-of.ts';
import type {
  CheckContext,
  ClientEvent,
  WorkloadResult,
} from '../../check/workloads/workload-definition.ts';
import type {
  NumberedOperation,
  OperationCompletion,
} from '../../model/workload/numbered-operation.ts';
import { type Model, OperationRecord } from '../../simulate/raft/operation-record.ts';
import { appliedFolder, readAppliedOrder } from './applied-order.ts';

/** The errors that come from a node, and not from its machine. */
const nodeErrors: readonly unknown[] = [
  errorCodes.timeout,
  errorCodes.notSupported,
  errorCodes.temporarilyUnavailable,
  errorCodes.malformedRequest,
  errorCodes.crash,
];

const failed = (verdict: 'invalid' | 'unknown', reason: string): WorkloadResult => ({
  verdict,
  reasons: [reason],
  figures: {},
});

/** Returns null for a request that the workload rejects. */
export function operationOf(
  { requests }: Pick<AnyCustomWorkload, 'requests'>,
  request: Body,
): Asked<unknown, unknown> | null {
  try {
    return requests[request.type]?.toOperation(request) ?? null;
  } catch {
    return null;
  }
}

export function checkCustomHistory(
  custom: AnyCustomWorkload,
  events: readonly ClientEvent[],
  { lineOf, directory = '.' }: CheckContext,
): WorkloadResult {
  const order = readAppliedOrder(directory);
  if (order.kind === 'conflicting') return failed('invalid', `Not linearizable: ${order.detail}.`);
  if (order.kind === 'missing') {
    const why = `${appliedFolder}/ beside it has no files. Only nodes of raft-node and serveWorkload write them`;
    return failed('unknown', `The history was not checked, because ${why}.`);
  }
  callsOf(events, lineOf); // throws if invocations and completions do not match
  const record = new OperationRecord<Body, Body, unknown>(() => modelOf(custom));
  const commands = new Map<unknown, { readonly operation: number; readonly command: Body }>();
  const open = new Map<number, NumberedOperation<Body, Body> | null>();
  const counts = { command: 0, query: 0 };
  for (const event of events) {
    const { process } = event;
    if (event.type === 'invoke') {
      const request: Body = { type: event.f, ...(event.value as object) };
      const numbered = numberedOf(custom, request, lineOf(event));
      open.set(process, numbered);
      if (numbered === null) continue;
      record.invoke(0, process, numbered);
      commands.set(request['op_id'], { operation: numbered.number, command: request });
      continue;
    }
    const numbered = open.get(process);
    if (!numbered) continue;
    const completion = completionOf(event);
    record.complete(0, process, numbered, completion);
    if (completion.type === 'ok') counts[numbered.operation.kind]++;
  }
  const effective = order.ids.map((id, at) => ({ index: at + 1, command: commands.get(id) }));
  if (!effective.every((it): it is typeof it & { command: object } => it.command !== undefined))
    return failed('unknown', `${appliedFolder}/ has operations that the history lacks.`);
  try {
    const found = record.check(effective, effective.length);
    const figures = { 'commands compared': counts.command, 'queries compared': counts.query };
    if (found.verdict === 'valid') return { verdict: 'valid', reasons: [], figures };
    const legend =
      'Operations are numbered by their lines in the history, and an index counts the applied commands.';
    return failed(found.verdict, `Not linearizable: ${found.detail}.\n  ${legend}`);
  } catch (error) {
    return failed(
      'unknown',
      `The model has thrown, so the history was not checked: ${stackOf(error)}`,
    );
  }
}

/** Returns null for a request that needs no consensus. */
function numberedOf(
  custom: AnyCustomWorkload,
  request: Body,
  number: number,
): NumberedOperation<Body, Body> | null {
  const kind = operationOf(custom, request)?.kind;
  if (kind === 'command') return { number, operation: { kind, command: request } };
  return kind === 'query' ? { number, operation: { kind, query: request } } : null;
}

/** An error of the machine is a result like any other. Only its code counts. */
function completionOf(event: ClientEvent): OperationCompletion<unknown> {
  const code = Array.isArray(event.error) ? event.error[0] : errorCodes.timeout;
  if (event.type !== 'ok' && nodeErrors.includes(code))
    return { type: event.type === 'fail' ? 'fail' : 'info', outcome: null };
  const result = event.type === 'ok' ? event.value : { type: 'error', code };
  // A reply does not say where its command is in the log.
  const index = Number.MAX_SAFE_INTEGER as LogIndex;
  return { type: 'ok', outcome: { kind: 'done', result, index } };
}

/** A machine whose commands and queries are requests, and whose results are the replies as a client reads them. */
function modelOf(custom: AnyCustomWorkload): Model<Body, Body, unknown> {
  const { model } = custom;
  const { machine: kit, requests } = withJsonDefaults(
    model ? { ...custom, machine: model.bind(custom) as () => never } : custom,
  );
  const machine = kit.create();
  const reply = (request: Body): unknown => {
    const asked = operationOf({ requests }, request);
    if (asked?.kind !== 'command' && asked?.kind !== 'query')
      throw new Error('toOperation is not deterministic');
    const result =
      asked.kind === 'command' ? machine.apply(asked.command) : machine.query(asked.query);
    try {
      const body = requests[request.type]?.toReply(result, request);
      if (body?.type === 'error') return { type: 'error', code: body['code'] };
      return parseJson(JSON.stringify(body));
    } catch (error) {
      return { type: 'error', code: error instanceof RpcError ? error.code : errorCodes.crash };
    }
  };
  return { apply: reply, query: reply };
}
