/** A condition that needs the operator's attention. An alarm clears automatically when its cause is gone. */

import type { Member } from '../member.ts';

export interface Alarm {
  readonly memberID: bigint;
  readonly name: 'NOSPACE' | 'CORRUPT';
}

/** @param quotaBytes how large the state may become */
export function alarmsOf(member: Member, quotaBytes: number): readonly Alarm[] {
  const { keyspace, roster } = member.machine;
  return [
    ...(keyspace.bytes > quotaBytes ? [{ memberID: member.id, name: 'NOSPACE' } as const] : []),
    ...Array.from(roster.corrupt, (node): Alarm => {
      return { memberID: member.idOfMember(node), name: 'CORRUPT' };
    }),
  ];
}
