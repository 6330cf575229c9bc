/** Tells all members where this one serves clients. When that is known, the cluster works. */

import type { Clock } from '../../replica/index.ts';
import type { MemberFlags } from '../flags.ts';
import type { Log } from '../log.ts';
import type { Member } from '../member.ts';
import { commandKinds } from '../store-machine.ts';

export interface PublishOptions {
  readonly member: Member;
  readonly flags: MemberFlags;
  readonly clock: Clock;
  readonly log: Log;
  readonly hasEnded: () => boolean;
}

/** Tries until it succeeds, or the member has ended. */
export function publish({ member, flags, clock, log, hasEnded }: PublishOptions): void {
  const { name, advertiseClientUrls: clientURLs, initialCluster } = flags;
  const { node } = member;
  const publication = { node, name, clientURLs, peerURLs: initialCluster.get(name) };
  const request = Buffer.from(JSON.stringify(publication));
  const attempt = (): void => {
    if (hasEnded()) return;
    const call = { timeoutMs: 5000, fail: () => void clock.after(100, attempt) };
    const ready = (): void => log('info', 'ready to serve client requests', { member: name });
    member.command(commandKinds.member, request, call, () => member.query(ready, call));
  };
  attempt();
}
