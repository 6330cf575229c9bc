/** Calls whose answers do not follow from a single state of the model. */

import { authenticateRequest, authenticateResponse } from '../../../store/api/auth.ts';
import * as kv from '../../../store/api/kv.ts';
import * as api from '../../../store/api/maintenance.ts';
import type { Client, Reply } from './client.ts';
import { type State, sizeOf } from './model.ts';
import { type Answer, type Operation, password, type Read, range } from './operations.ts';

/** A call that the model does not check. */
export const plainCall = <Response extends Answer>(
  method: string,
  request: Uint8Array,
  response: Operation<Response>['response'],
): Operation<Response> => ({ method, request, text: method, response, isPermitted: () => true });

/** Resolves to the member's status. Its size must be that of the model. */
export async function askStatus(client: Client): Promise<api.StatusResponse | undefined> {
  const operation = plainCall('Maintenance/Status', new Uint8Array(0), api.statusResponse);
  const { machine } = client.connection.offer;
  const { answer } = await client.call(operation, ({ reply: { answer }, local, hasWaited }) => {
    if (answer === undefined) return;
    const states = local.filter(({ revision }) => revision === answer.header?.revision);
    const sizes = states.map((state: State) => Math.max(1, sizeOf(state)));
    if (sizes.includes(answer.dbSize)) return;
    // In the middle of a long command, a part of its puts counts already.
    if (hasWaited || machine.keyspace.isChanging || machine.keyspace.deferred.isPostponed)
      return void client.scene.world.excuse('unmeasured');
    const detail = `${client.name} has ${answer.dbSize} bytes at revision ${answer.header?.revision}, and the model has ${sizes.join(' or ')}`;
    client.scene.world.break('the size is that of the model', detail);
  });
  return answer;
}

/** The hash of the newest state must be that of the revision in its header. */
export async function askHash(client: Client, method: 'Hash' | 'HashKV'): Promise<void> {
  const ask = (method: string, revision: number) =>
    client.call(
      plainCall(
        `Maintenance/${method}`,
        api.hashKvRequest.encode({ revision }),
        api.hashKvResponse,
      ),
    );
  const { answer } = await ask(method, 0);
  const revision = answer?.header?.revision ?? 0;
  if (answer === undefined || !client.connection.isOpen) return;
  const { answer: again } = await ask('HashKV', revision);
  if (again === undefined || again.hash === answer.hash) return;
  const detail = `${client.name} was told revision ${revision}, but the hash of another one`;
  client.scene.world.break('each header is true', detail);
}

/** @param alarm its type, or 0 for all */
export async function hasNoAlarm(client: Client, alarm = 0): Promise<boolean> {
  const listing = plainCall(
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
  return client.call(plainCall('Cluster/MemberAdd', request, api.memberAddResponse));
}

/** Ends the alarm NOSPACE, if there is one. */
export function disarm(client: Client): Promise<Reply<unknown>> {
  const memberID = client.connection.offer.member.id;
  const request = api.alarmRequest.encode({ action: 2, alarm: 1, memberID });
  const operation = plainCall('Maintenance/Alarm', request, api.alarmResponse);
  return client.call(operation, ({ reply: { answer }, since }) => {
    if (answer) client.judgeHeader(operation, answer, since);
  });
}

/** A range whose answer comes in several messages. */
export function streamedRange(request: kv.RangeRequest): Read<kv.RangeResponse> {
  const { key, rangeEnd, limit, revision, serializable, keysOnly, countOnly } = request;
  const read = range(
    kv.rangeRequest.create({ key, rangeEnd, limit, revision, serializable, keysOnly, countOnly }),
  );
  return {
    ...read,
    method: 'KV/RangeStream',
    text: read.text.replace('Range', 'RangeStream'),
    join: (messages) =>
      messages.map((each) =>
        kv.rangeResponse.encode(kv.rangeStreamResponse.decode(each).rangeResponse ?? {}),
      ),
  };
}

/** Resolves to a token, unless the login fails. */
export async function logIn(client: Client, name: string): Promise<string | undefined> {
  const request = authenticateRequest.encode({ name, password });
  const operation = plainCall('Auth/Authenticate', request, authenticateResponse);
  const { answer } = await client.call(operation, ({ reply, local }) => {
    if (reply.answer === undefined) return;
    client.scene.world.reach('a user logs in');
    if (
      !local.some(
        ({ users, revision }) =>
          revision === reply.answer.header?.revision && users.isEnabled && users.users.has(name),
      )
    )
      client.scene.world.break('only users log in', `${client.name} has a token of ${name}`);
  });
  return answer?.token;
}
