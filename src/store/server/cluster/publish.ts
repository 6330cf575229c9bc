/** Publishes this member's name and URLs through the log. Success also shows that the cluster works. */

import { bindingOf, type Guard } from '../../../cluster/identity/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import { hostOf } from '../config/urls.ts';
import type { Log } from '../log/logger.ts';
import { commandKinds } from '../machine/commands.ts';
import type { MemberRenewal } from '../machine/roster.ts';
import { queryAfterRestore } from '../member/after-restore.ts';
import type { Member } from '../member/member.ts';
import type { AddressBook } from './address-book.ts';
import { catchUp } from './catch-up.ts';

export interface PublishOptions {
  readonly member: Member;
  readonly flags: MemberFlags;
  readonly clock: Clock;
  readonly log: Log;
  readonly isStopped: () => boolean;
  readonly whenReady: () => Promise<void>;
  readonly onReady: () => void;
}

/** The delay before a failed attempt to publish is retried, in milliseconds. */
const retryMs = 100;

/** Retries until publishing succeeds or the member stops. */
export function publish(options: PublishOptions): void {
  const { member, flags, clock, log, isStopped, whenReady, onReady } = options;
  const { name, advertiseClientUrls: clientURLs, initialCluster } = flags;
  const { node } = member;
  const peerURLs =
    member.firstPeerURLs.get(flags.bootstrapName) ?? initialCluster.get(flags.bootstrapName);
  const publication = { node, name, clientURLs, peerURLs };
  const request = Buffer.from(JSON.stringify(publication));
  const attempt = (): void => {
    if (isStopped()) return;
    const call = {
      timeoutMs: Number.POSITIVE_INFINITY,
      fail: () => void clock.after(retryMs, attempt),
    };
    if (member.machine.isRestorePending) return queryAfterRestore(member, attempt, call);
    const ready = (): void => {
      if (isStopped()) return;
      log('info', 'ready to serve client requests', { member: name });
      onReady();
    };
    member.command(
      commandKinds.member,
      request,
      call,
      () => void catchUp(member, clock).then(whenReady).then(ready),
    );
  };
  attempt();
}

export interface KeepPublishedOptions
  extends Pick<PublishOptions, 'member' | 'flags' | 'clock' | 'log'> {
  readonly guard: Pick<Guard, 'cluster'>;
  readonly addressBook: Pick<AddressBook, 'published' | 'recordPublished'>;
}

/** How often to check for a change to publish, in milliseconds. */
const pollMs = 250;

/**
 * Updates this member's entry in the member list if the member has rejoined with a new data directory, or if its
 * advertised address has changed since its last start. A restart with unchanged flags does not undo `etcdctl member
 * update`.
 */
export function keepPublished(options: KeepPublishedOptions): Cancel {
  const { member, flags, clock, log, guard, addressBook } = options;
  const { name, advertisePeerUrls: peerURLs } = flags;
  const { node, machine } = member;
  let isBusy = false;
  return clock.every(pollMs, () => {
    const { published } = addressBook;
    const generation = bindingOf(guard.cluster, node)?.generation ?? 0;
    const current = { name, peerURLs, generation };
    const listed = machine.roster.get(node)?.peerURLs;
    if (isBusy || !member.hasCaughtUp || listed === undefined || isSame(published, current)) return;
    // If nothing was published yet, treat a listed URL with the same host and port as one to update, because a member
    // list stored by 0.2.0 may have the wrong scheme: see `effectiveUrl` in address-book.ts.
    const isChanged = published
      ? !isSame(published.peerURLs, peerURLs)
      : isSame(listed.map(hostOf), peerURLs.map(hostOf));
    // An auto-detected address can change without any operator action, so it must not override an address that was set
    // with `etcdctl member update`.
    const isOverridden = flags.isPeerUrlDetected && !isSame(listed, published?.peerURLs);
    const isMoved = isChanged && !isOverridden && !isSame(listed, peerURLs);
    const isReplaced = generation > (published?.generation ?? 0);
    if (!isMoved && !isReplaced) return addressBook.recordPublished(current);
    isBusy = true;
    const renewal: MemberRenewal = { node, peerURLs: isMoved ? peerURLs : null, isReplaced };
    const fail = (): void => {
      isBusy = false;
    };
    const request = Buffer.from(JSON.stringify(renewal));
    member.command(
      commandKinds.renewal,
      request,
      { timeoutMs: Number.POSITIVE_INFINITY, fail },
      () => {
        isBusy = false;
        addressBook.recordPublished(current);
        if (isMoved) log('info', 'published the new address of this member', { peerURLs });
        if (isReplaced) log('info', 'this member has replaced its previous incarnation');
      },
    );
  });
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
