/** RPCs whose responses cannot be derived from a single state of the model. */

import { authenticateRequest, authenticateResponse } from '../../../src/store/api/auth.ts';
import * as kv from '../../../src/store/api/kv.ts';
import * as api from '../../../src/store/api/maintenance.ts';
import type { Client, Reply } from './client.ts';
import { type State, sizeOf } from './model.ts';
import { type Operation, password, type Read, type RpcResponse, range } from './operations.ts';

/** A call that the model does not check. */
export const uncheckedCall = <Response extends RpcResponse>(
  method: string,
  request: Uint8Array,
  response: Operation<Response>['response'],
): Operation<Response> => ({ method, request, text: method, response, isPermitted: () => true });

/** Requests the member's status, and checks its database size against the model. */
export async function checkStatus(client: Client): Promise<api.StatusResponse | undefined> {
  const operation = uncheckedCall('Maintenance/Status', new Uint8Array(0), api.statusResponse);
  const { machine } = client.connection.frontend;
  const { answer } = await client.call(operation, ({ reply: { answer }, local, hasWaited }) => {
    if (answer === undefined) return;
    const states = local.filter(({ revision }) => revision === answer.header?.revision);
    const sizes = states.map((state: State) => Math.max(1, sizeOf(state)));
    if (sizes.includes(answer.dbSize)) return;
    // While a large command is being applied, the size already includes some of its puts.
    if (hasWaited || machine.keyspace.isChanging || machine.keyspace.deferred.isPostponed)
      return void client.context.world.recordExemption('unmeasured');
    const detail = `${client.name} received a database size of ${answer.dbSize} bytes at revision ${answer.header?.revision}, but the model has ${sizes.join(' or ')}`;
    client.context.world.fail('the database size matches the model', detail);
  });
  return answer;
}

/** Requests the hash of the latest state, and checks that it equals the hash at the response header's revision. */
export async function checkHash(client: Client, method: 'Hash' | 'HashKV'): Promise<void> {
  const requestHash = (method: string, revision: number) =>
    client.call(
      uncheckedCall(
        `Maintenance/${method}`,
        api.hashKvRequest.encode({ revision }),
        api.hashKvResponse,
      ),
    );
  const { answer } = await requestHash(method, 0);
  const revision = answer?.header?.revision ?? 0;
  if (answer === undefined || !client.connection.isOpen) return;
  const { answer: again } = await requestHash('HashKV', revision);
  if (again === undefined || again.hash === answer.hash) return;
  const detail = `${client.name} received revision ${revision} with the hash of a different revision`;
  client.context.world.fail('each response header has the correct revision', detail);
}

/** Whether the cluster has no active alarm of the given type. Type 0 matches all alarms. */
export async function hasNoAlarm(client: Client, alarm = 0): Promise<boolean> {
  const listing = uncheckedCall(
    'Maintenance/Alarm',
    api.alarmRequest.encode({ alarm }),
    api.alarmResponse,
  );
  return (await client.call(listing)).answer?.alarms.length === 0;
}

export function addMember(
  client: Client,
  peerUrl: string,
  isLearner: boolean,
): Promise<Reply<unknown>> {
  const request = api.memberAddRequest.encode({ peerURLs: [peerUrl], isLearner });
  return client.call(uncheckedCall('Cluster/MemberAdd', request, api.memberAddResponse));
}

/** Disarms the NOSPACE alarm, if it is active. */
export function disarmNoSpace(client: Client): Promise<Reply<unknown>> {
  const memberID = client.connection.frontend.member.id;
  // In etcd's API, action 2 is DEACTIVATE, and alarm 1 is NOSPACE.
  const request = api.alarmRequest.encode({ action: 2, alarm: 1, memberID });
  const operation = uncheckedCall('Maintenance/Alarm', request, api.alarmResponse);
  return client.call(operation, ({ reply: { answer }, since }) => {
    if (answer) client.checkHeader(operation, answer, since);
  });
}

/** A range request whose response is streamed in several messages. */
export function streamedRange(request: kv.RangeRequest): Read<kv.RangeResponse> {
  const { key, rangeEnd, limit, revision, serializable, keysOnly, countOnly } = request;
  const read = range(
    kv.rangeRequest.create({ key, rangeEnd, limit, revision, serializable, keysOnly, countOnly }),
  );
  return {
    ...read,
    method: 'KV/RangeStream',
    text: read.text.replace('Range', 'RangeStream'),
    expectedResponse(model, state) {
      const response = read.expectedResponse(model, state) as Partial<kv.RangeResponse>;
      if (!keysOnly) return response;
      return { ...response, kvs: (response.kvs ?? []).map((pair) => ({ ...pair, lease: 0n })) };
    },
    join: (messages) =>
      messages.map((each) =>
        kv.rangeResponse.encode(kv.rangeStreamResponse.decode(each).rangeResponse ?? {}),
      ),
  };
}

/** Authenticates as the given user. Resolves to the auth token, or to undefined if authentication fails. */
export async function logIn(client: Client, name: string): Promise<string | undefined> {
  const request = authenticateRequest.encode({ name, password });
  const operation = uncheckedCall('Auth/Authenticate', request, authenticateResponse);
  const { answer } = await client.call(operation, ({ reply, local }) => {
    if (reply.answer === undefined) return;
    client.context.world.reach('a user logs in');
    if (
      !local.some(
        ({ users, revision }) =>
          revision === reply.answer.header?.revision && users.isEnabled && users.users.has(name),
      )
    )
      client.context.world.fail(
        'only existing users can authenticate',
        `${client.name} received an auth token for user ${name}`,
      );
  });
  return answer?.token;
}
