/**
 * Exposes health conditions as etcd alarms. An alarm clears when its cause is gone, or when a client disarms it. If the
 * cause remains, it is raised again as in etcd: NOSPACE by the next rejected write, CORRUPT by the next hash check.
 */

import type { Clock } from '../../../replica/index.ts';
import { alarmRequest, alarmResponse } from '../../api/maintenance.ts';
import type { Method } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Alarm, Health } from '../health/health.ts';
import type { Admission } from '../kv/admission.ts';
import type { Quota } from '../kv/quota.ts';
import { commandKinds } from '../machine/commands.ts';
import type { MemberRenewal } from '../machine/roster.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs } from '../member/timeouts.ts';
import { unary } from '../net/unary.ts';

const actions = { get: 0, activate: 1, deactivate: 2 } as const;
const alarmTypes = { NOSPACE: 1, CORRUPT: 2 } as const;

/** How long NOSPACE stays listed after space was freed, unless a put arrives first. In seconds. */
const listedSeconds = 5;

export interface AlarmOptions {
  readonly quota: Quota;
  readonly admission: Pick<Admission, 'whenSizeExact'>;
  readonly health: Pick<Health, 'alarms'>;
  readonly clock: Clock;
  /** Makes the members compare their keys soon. */
  readonly compareKeys: () => void;
}

/** Lists and disarms alarms. As in etcd, a disarm response contains only the alarm that was cleared. */
export function alarmMethod(member: Member, options: AlarmOptions): Method {
  const { quota, health, clock, compareKeys } = options;
  const { machine, replica } = member;
  let seconds = 0;
  clock.every(1000, () => {
    seconds = !quota.isFull && quota.alarm !== null ? seconds + 1 : 0;
    if (seconds >= listedSeconds) quota.alarm = null;
  });
  return unary((bytes, call) => {
    const { action, memberID, alarm: type } = alarmRequest.decode(bytes);
    const { timeoutMs } = call;
    const reply = (found: readonly Alarm[], revision = machine.keys.revision): void => {
      const alarms = found.map(({ node, name }) => ({
        memberID: member.idOfMember(node),
        alarm: alarmTypes[name],
      }));
      call.reply(member.header(revision), alarmResponse.encode({ alarms }));
    };
    // Keep NOSPACE listed briefly after space is freed, because scripts then disarm it and expect it in the response.
    const listed = (): readonly Alarm[] => {
      const { alarms } = health;
      const lingers = quota.alarm === 'raised' && !quota.isFull;
      return lingers ? [{ node: member.node, name: 'NOSPACE' }, ...alarms] : alarms;
    };
    const matchingAlarms = (): Alarm[] =>
      listed().filter(({ name }) => type === 0 || alarmTypes[name] === type);
    if (action === actions.get) {
      const list = (): void => reply(matchingAlarms());
      if (matchingAlarms().length === 0 || replica.leader === null) return list();
      const listExact = (): void => options.admission.whenSizeExact(call, list);
      // Read linearizably, in case the alarm was just disarmed elsewhere. Without a quorum, fall back to local state.
      const waitMs = Math.min(timeoutMs / 2, quorumWaitMs(member));
      return member.query(listExact, { timeoutMs: waitMs, fail: list });
    }
    member.rightsOf(call)?.requireRoot();
    if (type === 0) return reply([]);
    if (action !== actions.deactivate) {
      throw new GrpcError(codes.unimplemented, 'clients cannot raise alarms');
    }
    const disarm = (): void => {
      const nodes = machine.roster.nodesWith(replica.status().membership);
      const node = nodes.find((other) => member.idOfMember(other) === memberID);
      // Accept any member's ID for NOSPACE. Each member reports this alarm under its own ID, and the client may have
      // fetched the alarm list from another member.
      const isElsewhere = type === alarmTypes.NOSPACE && node !== member.node;
      const name = isElsewhere
        ? quota.isFull && 'NOSPACE'
        : matchingAlarms().find((alarm) => alarm.node === node)?.name;
      if (node === undefined || !name) return reply([]);
      const isReplaced = name === 'CORRUPT';
      // An alarm caused by a corrupt file cannot be disarmed; it clears when the corruption is repaired.
      if (isReplaced && !machine.roster.corrupt.has(node)) return reply([]);
      const renewal: MemberRenewal = { node, peerURLs: null, isReplaced, disarmed: name };
      // Drop the client's identity, because `renewal` is an internal command, which must not carry a user.
      const internalCall = { timeoutMs, fail: call.fail.bind(call) };
      member.command(
        commandKinds.renewal,
        Buffer.from(JSON.stringify(renewal)),
        internalCall,
        (_, revision) => {
          if (isReplaced) compareKeys();
          reply([{ node, name }], revision);
        },
      );
    };
    member.query(disarm, call);
  });
}
