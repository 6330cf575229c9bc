/**
 * Conditions that need the operator's attention. An alarm ends with its cause, or when a client disarms it. If the cause
 * is still there, the alarm returns as in etcd: NOSPACE with the next refused write, CORRUPT with the next comparison.
 */

import type { Method } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { alarmRequest, alarmResponse } from '../../api/maintenance.ts';
import { commandKinds } from '../machine/commands.ts';
import type { Renewal } from '../machine/roster.ts';
import type { Member } from '../member.ts';
import { unary } from '../net/unary.ts';

export interface Alarm {
  readonly node: string;
  readonly memberID: bigint;
  readonly name: keyof typeof alarmTypes;
}

const actions = { get: 0, activate: 1, deactivate: 2 } as const;
const alarmTypes = { NOSPACE: 1, CORRUPT: 2 } as const;

/** @param quotaBytes how large the state may become */
export function alarmsOf(member: Member, quotaBytes: number): readonly Alarm[] {
  const { keyspace, roster } = member.machine;
  const isFull = keyspace.bytes > quotaBytes && member.spaceAlarm !== 'disarmed';
  return [
    ...(isFull ? [{ node: member.node, memberID: member.id, name: 'NOSPACE' } as const] : []),
    ...Array.from(roster.corrupt, (node): Alarm => {
      return { node, memberID: member.idOfMember(node), name: 'CORRUPT' };
    }),
  ];
}

export interface AlarmOptions {
  /** How large the state may become, in bytes. */
  readonly quotaBytes: number;
  /** Lets the members compare their keys soon. */
  readonly compareKeys: () => void;
}

/** Lists alarms, and disarms them. As in etcd, the answer to a disarming has only the alarm that it has ended. */
export function alarmMethod(member: Member, { quotaBytes, compareKeys }: AlarmOptions): Method {
  const { machine, replica } = member;
  machine.onSpaceDisarmed = () => {
    // Commands from before the start say nothing about the present.
    if (member.hasCaughtUp) member.spaceAlarm = 'disarmed';
  };
  return unary((bytes, call) => {
    const { action, memberID, alarm: type } = alarmRequest.decode(bytes);
    const { timeoutMs } = call;
    const reply = (found: readonly Alarm[]): void => {
      const alarms = found.map(({ memberID, name }) => ({ memberID, alarm: alarmTypes[name] }));
      call.reply(member.header(), alarmResponse.encode({ alarms }));
    };
    // Scripts make room and then disarm, and expect the alarm in the answer. So it is listed a little longer.
    const limitBytes = (): number => (member.spaceAlarm === 'raised' ? -1 : quotaBytes);
    const ofType = (): Alarm[] =>
      alarmsOf(member, limitBytes()).filter(({ name }) => type === 0 || alarmTypes[name] === type);
    if (action === actions.get) {
      const list = (): void => reply(ofType());
      if (ofType().length === 0 || replica.leader === null) return list();
      // Another member may have just disarmed it. Without a quorum, operators still get an answer.
      return member.query(list, { timeoutMs: Math.min(timeoutMs / 2, listMs), fail: list });
    }
    member.rightsOf(call)?.demandRoot();
    if (type === 0) return reply([]);
    if (action !== actions.deactivate) {
      throw new GrpcError(codes.unimplemented, 'clients cannot raise alarms');
    }
    const disarm = (): void => {
      const nodes = machine.roster.nodesWith(replica.status().membership);
      const node = nodes.find((other) => member.idOfMember(other) === memberID);
      // Each member lists NOSPACE under its own id, and a client may have asked another one.
      const isElsewhere = type === alarmTypes.NOSPACE && node !== member.node;
      const name = isElsewhere
        ? machine.keyspace.bytes > quotaBytes && 'NOSPACE'
        : ofType().find((alarm) => alarm.node === node)?.name;
      if (node === undefined || !name) return reply([]);
      const isReplaced = name === 'CORRUPT';
      const renewal: Renewal = { node, peerURLs: null, isReplaced, disarmed: name };
      // It is no command of a client, so it must not have a user.
      const own = { timeoutMs, fail: call.fail.bind(call) };
      member.command(commandKinds.renewal, Buffer.from(JSON.stringify(renewal)), own, () => {
        if (isReplaced) compareKeys();
        reply([{ node, memberID, name }]);
      });
    };
    member.query(disarm, call);
  });
}

/** How long a list of alarms waits for a quorum, in milliseconds. */
const listMs = 1000;
