/**
 * Lets plain puts that arrive together share a command. Most of the work for a short
 * command is the same as for a long one: its session, messages, record and checksum.
 */

import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { isPlainPut, joinPuts, leastPutBytes } from '../machine/plain-puts.ts';
import { commandKinds } from '../machine/store-machine.ts';
import type { Member } from '../member.ts';
import type { Gathering } from './gathering.ts';
import { type Group, RequestGroups } from './request-groups.ts';

interface Put {
  readonly bytes: Uint8Array;
  readonly call: UnaryCall;
}

/** A longer put has its own command. */
const maxPutBytes = 2048;

/** With one more put, a command is still short enough to pass large ones: see replica/turns.ts. */
const fullBytes = 12 * 1024;

export class SharedPuts {
  readonly #member: Member;
  readonly #groups: RequestGroups<Put>;

  constructor(member: Member, gathering: Pick<Gathering, 'add'>) {
    this.#member = member;
    this.#groups = new RequestGroups({
      begin: (group) => this.#begin(group),
      fullBytes,
      gathering,
    });
  }

  /** Like `Member.answer`. */
  add(bytes: Uint8Array, call: UnaryCall): void {
    const member = this.#member;
    // A command has one user.
    const mayShare = !member.machine.access.isEnabled && member.supports(commandKinds.puts);
    if (!mayShare || bytes.length > maxPutBytes || !isPlainPut(bytes)) {
      return member.answer(commandKinds.put, bytes, call);
    }
    this.#groups.add({ bytes: Buffer.from(bytes), call }, Math.max(bytes.length, leastPutBytes));
  }

  #begin(group: Group<Put>): void {
    const member = this.#member;
    const { requests } = group;
    const only = requests.length === 1 ? requests[0] : undefined;
    const kind = only === undefined ? commandKinds.puts : commandKinds.put;
    const request = only?.bytes ?? joinPuts(requests);
    member.command(kind, request, group, (_, last) => {
      group.end();
      // Each put has made one revision.
      let revision = last - requests.length;
      for (const { call } of requests) call.reply(member.header(++revision));
      // The clients need some time for their next requests.
      member.machine.store.versions.noteLull?.();
    });
  }
}
