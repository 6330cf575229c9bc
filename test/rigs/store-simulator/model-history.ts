/**
 * Applies the committed log to the model, and keeps every state. The log provides only the order: the effect of a write
 * is computed by the model, from the client's original request.
 */

import type { SessionCommand } from '../../../src/machine/session-command.ts';
import type { Effect } from '../../../src/raft/index.ts';
import { nameRequest } from '../../../src/store/api/auth.ts';
import type { ApiErrorName } from '../../../src/store/api/errors.ts';
import { compactionRequest } from '../../../src/store/api/kv.ts';
import { leaseGrantRequest } from '../../../src/store/api/lease.ts';
import { accessChanges } from '../../../src/store/server/machine/access-changes.ts';
import { commandsIn } from '../../../src/store/server/machine/batch.ts';
import { commandKinds } from '../../../src/store/server/machine/commands.ts';
import { leaseExpiry } from '../../../src/store/server/machine/lease-expiry.ts';
import {
  decodeUserCommand,
  type UserCommand,
} from '../../../src/store/server/machine/user-command.ts';
import { lockWriteIn } from './locks-model.ts';
import { Model, RejectedError, type State } from './model.ts';
import { grant, type RpcResponse, tagField, usersChange, type Write } from './operations.ts';
import { SessionsModel } from './sessions-model.ts';
import type { World } from './world.ts';

export type Outcome = { readonly refusal: ApiErrorName } | { readonly answer: RpcResponse };

/** A state, and the client write that produced it, if any. */
export interface HistoryEntry {
  readonly state: State;
  readonly name?: string;
  readonly write?: Write;
  readonly outcome?: Outcome;
}

interface SentWrite {
  readonly write: Write;
  readonly user: string | null;
  /** Whether the client received an error that guarantees that the write has no effect. */
  isRefused: boolean;
  isApplied: boolean;
}

export function outcomeOf(evaluate: () => RpcResponse): Outcome {
  try {
    return { answer: evaluate() };
  } catch (error) {
    if (error instanceof RejectedError) return { refusal: error.refusal };
    throw error;
  }
}

export class ModelHistory {
  readonly model: Model = new Model();
  /** All states of the model, oldest first. */
  readonly entries: HistoryEntry[] = [{ state: this.model.state }];
  /** The members that the periodic hash check has reported as corrupted. */
  readonly reportedCorrupt: Set<string> = new Set();
  /** The size of all committed entries. */
  loggedBytes = 0;
  onExpired: (lease: bigint) => void = () => {};
  readonly #world: World;
  readonly #sent: SentWrite[] = [];
  readonly #sessions = new SessionsModel();
  /** The term of each applied entry, by its index. */
  readonly #terms = new Map<number, number>();
  readonly #compactions: { readonly revision: number; readonly atMs: number }[] = [];
  #cluster: string | null = null;

  constructor(world: World) {
    this.#world = world;
  }

  /** The index of the newest history entry. */
  get lastIndex(): number {
    return this.entries.length - 1;
  }

  /** When a revision was compacted in the model; infinite if it has not been. No member compacts it earlier. */
  compactedMs(revision: number): number {
    const compaction = this.#compactions.find((it) => it.revision > revision);
    return compaction?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** Registers a write that a client is about to send. Returns the tag that identifies the write in the log. */
  registerWrite(write: Write, user: string | null): number {
    return this.#sent.push({ write, user, isRefused: false, isApplied: false });
  }

  recordRejected(tag: number): void {
    (this.#sent[tag - 1] as SentWrite).isRefused = true;
  }

  /** Records the ID of the cluster that a member has joined, and checks that all members join the same cluster. */
  recordClusterId(cluster: string): void {
    this.#cluster ??= cluster;
    if (cluster !== this.#cluster) this.#world.fail('no second cluster is bootstrapped', cluster);
  }

  /** Applies each entry to the model when the first member applies it. */
  applyEffects(effects: readonly Effect<unknown>[]): void {
    for (const entry of effects.flatMap((effect) =>
      effect.kind === 'apply' ? effect.entries : [],
    )) {
      const term = this.#terms.get(entry.index);
      if (term !== undefined && term !== entry.term)
        this.#world.fail(
          'no committed entry is lost',
          `entry ${entry.index} of term ${term} is replaced in term ${entry.term}`,
        );
      if (term !== undefined) continue;
      this.#terms.set(entry.index, entry.term);
      if (entry.kind !== 'command') continue;
      this.loggedBytes += entry.bytes;
      const command = this.#sessions.apply(entry.command as SessionCommand<Uint8Array>);
      if (command !== null) for (const write of commandsIn(command)) this.#apply(write);
      const revision = this.model.state.compactRevision;
      if (revision !== this.#compactions.at(-1)?.revision)
        this.#compactions.push({ revision, atMs: this.#world.clock.now() });
    }
  }

  #apply(logged: Uint8Array): void {
    const { identity, command } =
      logged[0] === commandKinds.asUser
        ? decodeUserCommand(logged.subarray(1))
        : { identity: null, command: logged };
    const found = this.#writeIn(command, identity?.user);
    if (found === null) return this.#applyInternal(command);
    const [name, write] = found;
    const outcome = outcomeOf(() => {
      this.#checkPermissions(write, identity);
      return write.apply(this.model);
    });
    this.entries.push({ state: this.model.state, name, write, outcome });
  }

  /** Returns the client write that a command represents, or null for an internal command. */
  #writeIn(command: Uint8Array, user: string | undefined): readonly [name: string, Write] | null {
    const named = (write: Write): readonly [string, Write] => [write.name ?? '', write];
    switch (command[0]) {
      case commandKinds.leaseGrant: {
        const { ID, TTL } = leaseGrantRequest.decode(command, 1);
        return named(grant(ID, TTL));
      }
      case commandKinds.access: {
        const method = ['UserAdd', 'UserChangePassword'].find(
          (each) => accessChanges[each]?.kind === command[1],
        );
        if (method === undefined) return this.#findTaggedWrite(command.subarray(2), user);
        return named(usersChange(method, { user: nameRequest.decode(command, 2).name }));
      }
      case commandKinds.put:
      case commandKinds.delete:
      case commandKinds.txn:
      case commandKinds.compact:
      case commandKinds.leaseRevoke: {
        const lockWrite = tagField.decode(command, 1).tag === 0 && lockWriteIn(command);
        return lockWrite ? named(lockWrite) : this.#findTaggedWrite(command.subarray(1), user);
      }
      default:
        return null;
    }
  }

  #findTaggedWrite(request: Uint8Array, user: string | undefined): readonly [string, Write] {
    const { tag } = tagField.decode(request);
    const sent = this.#sent[tag - 1];
    if (sent === undefined) throw new Error('the log contains a write that no client sent');
    const { write } = sent;
    if (sent.isApplied) this.#world.fail('a write takes effect once', write.text);
    if (sent.isRefused) this.#world.fail('a rejected write has no effect', write.text);
    if (user !== undefined && user !== sent.user)
      this.#world.fail(
        'the Raft log attributes each write to the user who sent it',
        `${write.text} was sent by ${sent.user}, but the Raft log attributes it to ${user}`,
      );
    sent.isApplied = true;
    return [`write ${tag}`, write];
  }

  /** @throws RejectedError if auth is enabled, and the user is missing, has a stale token or lacks permission */
  #checkPermissions(write: Write, identity: UserCommand['identity'] | null): void {
    const { state } = this.model;
    if (!state.users.isEnabled) return;
    if (identity === null) throw new RejectedError('userEmpty');
    const { user, since } = identity;
    if (since !== null && since !== state.users.users.get(user)?.since)
      throw new RejectedError('invalidToken');
    if (!write.isPermitted(this.model, state, user)) throw new RejectedError('permissionDenied');
  }

  /** Applies an internal command, which a member proposed without a client request. */
  #applyInternal(command: Uint8Array): void {
    const { model } = this;
    if (command[0] === commandKinds.corrupt) {
      this.reportedCorrupt.add(Buffer.from(command.subarray(1)).toString());
    } else if (command[0] === commandKinds.ownCompact) {
      const { revision } = compactionRequest.decode(command, 1);
      this.#world.log(`  the leader compacts at ${revision}`);
      this.#world.reach('the leader compacts automatically');
      if (revision > model.state.compactRevision) model.compact(revision);
    } else if (command[0] === commandKinds.leaseExpire) {
      const { term, ids } = leaseExpiry.decode(command, 1);
      for (const id of model.expire(term, ids)) this.onExpired(id);
    }
    if (model.state !== this.entries.at(-1)?.state) this.entries.push({ state: model.state });
  }
}
