/**
 * The state machine of the store: the keyspace, the users and the members. It applies the commands of
 * commands.ts. A result is the response without its header.
 */

import type { Assembler, MachineFiles, SteppingMachine } from '../../../machine/machine.ts';
import { compactionRequest, deleteRangeRequest, putResponse } from '../../api/kv.ts';
import { leaseGrantRequest, leaseGrantResponse, leaseRequest } from '../../api/lease.ts';
import { AccessControl, type AccessState } from '../../mvcc/access.ts';
import { Authorizer } from '../../mvcc/authorizer.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { LeaseReader } from '../../mvcc/leases.ts';
import { RefusedRequest } from '../../mvcc/requests.ts';
import { runSteps, runSync, type Steps } from '../../mvcc/steps.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { minSupportedLevel } from '../config/version.ts';
import { accessChangeOf } from './access-changes.ts';
import { BatchResult, commandsIn } from './batch.ts';
import { clientKinds, commandKinds } from './commands.ts';
import type { EmitEvent } from './events.ts';
import { leaseExpiry } from './lease-expiry.ts';
import { OperationCounts } from './operation-counts.ts';
import type { KeyReader, MachineReader, SizeReader } from './readers.ts';
import { encodeDeletion, encodeTxn } from './responses.ts';
import { finishRestore, finishRestoreRequest, type PendingRestore } from './restored-revision.ts';
import { encodeLongResult, encodeRefusal, encodeResult } from './results.ts';
import {
  parseLevelUpgrade,
  parseMemberChange,
  parsePublication,
  parseRenewal,
  Roster,
} from './roster.ts';
import { SnapshotReader, snapshotParts } from './snapshot-format.ts';
import { decodeSnapshotHeader, encodeSnapshotHeader } from './snapshot-header.ts';
import { tokenAnnouncement } from './token-announcement.ts';
import { decodeUserCommand } from './user-command.ts';
import { receivedPut, receivedTxn } from './writes.ts';

/** A read of this member's copy of the state. It is called when the read is linearizable. */
export type StoreQuery = (machine: MachineReader) => void;

/** The storage of the keys, as the state machine uses it. */
export interface KeyStorage {
  readonly files?: MachineFiles;
  /** Called before commands are applied. Returns a promise if they must wait. */
  prepare(): Promise<void> | null;
  /** Called between the steps of a long write. Returns a promise if the next step must wait for the storage engine. */
  pause(): Promise<void> | null;
}

const emptyBody = new Uint8Array(0);

export class StoreMachine
  implements MachineReader, SteppingMachine<Uint8Array, StoreQuery, Uint8Array, Uint8Array>
{
  #keyspace: Keyspace;
  readonly #createKeyspace: () => Keyspace;
  readonly #emit: EmitEvent;
  #roster = new Roster();
  #access = new AccessControl();
  #pendingRestore: PendingRestore | undefined;
  readonly counts: OperationCounts = new OperationCounts();
  readonly #disk: KeyStorage | null;
  readonly #pause = (): Promise<void> | null => this.#disk?.pause() ?? null;
  readonly files?: MachineFiles;

  constructor(
    createKeyspace: () => Keyspace,
    disk: KeyStorage | null = null,
    emit: EmitEvent = () => {},
  ) {
    this.#emit = emit;
    this.#createKeyspace = createKeyspace;
    this.#keyspace = createKeyspace();
    this.#disk = disk;
    if (disk?.files !== undefined) this.files = disk.files;
  }

  /** The mutable keyspace, only for the storage layer and restores. Services use the read-only `MachineReader`. */
  get keyspace(): Keyspace {
    return this.#keyspace;
  }

  get keys(): KeyReader {
    return this.#keyspace;
  }

  get size(): SizeReader {
    return this.#keyspace;
  }

  get leases(): LeaseReader {
    return this.#keyspace.leases;
  }

  get thresholds(): Thresholds {
    return this.#keyspace.thresholds;
  }

  get roster(): Roster {
    return this.#roster;
  }

  get access(): AccessControl {
    return this.#access;
  }

  /** Whether the state comes from a backup whose restore has not finished. Clients must not see that state yet. */
  get isRestorePending(): boolean {
    return this.#pendingRestore !== undefined;
  }

  /** Whether finishing the pending restore will raise the revision. */
  get isRaisePending(): boolean {
    return this.#pendingRestore?.raisesRevision === true;
  }

  /** Turns a new machine into the initial state of a restored cluster. */
  beginRestore(access: AccessState, pending: PendingRestore): void {
    this.#roster.raise({ level: minSupportedLevel, members: [] });
    this.#access = new AccessControl(access);
    this.#pendingRestore = pending;
  }

  prepare(): Promise<void> | null {
    return this.#disk?.prepare() ?? null;
  }

  /** Applies a command synchronously, which requires an in-memory keyspace. A real member uses `applyInSteps`. */
  apply(command: Uint8Array): Uint8Array {
    return runSync(this.#applyBatch(command));
  }

  /** Applies a command. Returns a promise only if it must wait for the disk, or yield to other work. */
  applyInSteps(command: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const result = runSteps(this.#applyBatch(command), this.#pause);
    if (result instanceof Promise)
      this.#keyspace.thresholds.onMode?.('a command waits between steps');
    return result;
  }

  /** Applies the writes in one log command in order. A rejected write produces an error result. */
  *#applyBatch(batch: Uint8Array): Steps<Uint8Array> {
    const keyspace = this.#keyspace;
    const results = new BatchResult(batch, keyspace.thresholds);
    keyspace.deletedKeys = 0;
    for (const write of commandsIn(batch)) {
      try {
        results.add(yield* this.#execute(write));
      } catch (error) {
        if (!(error instanceof RefusedRequest)) throw error;
        results.add(encodeRefusal(error.refusal, keyspace.revision));
      }
      if (keyspace.deferred.isDue) this.#emit({ kind: 'garbage' });
      this.#emit({ kind: 'changed' });
      yield;
    }
    return yield* results.encode();
  }

  /**
   * Checks the permissions of a command's user, and returns the command without the user.
   *
   * @throws RefusedRequest when permission is denied
   */
  #authorize(command: Uint8Array): Uint8Array {
    const kind = command[0] ?? 0;
    if (kind === commandKinds.asUser) {
      const { identity, command: inner } = decodeUserCommand(command.subarray(1));
      this.#checkPermissions(new Authorizer(this.#access, this.#keyspace.leases, identity), inner);
      return inner;
    }
    // The command was sent before authentication was enabled.
    if (this.#access.isEnabled && clientKinds.includes(kind)) throw new RefusedRequest('userEmpty');
    return command;
  }

  /**
   * Applies one write.
   *
   * @throws RefusedRequest
   */
  *#execute(write: Uint8Array): Steps<Uint8Array> {
    const command = this.#authorize(write);
    const keyspace = this.#keyspace;
    const { stepEntries } = keyspace.thresholds;
    const request = command.subarray(1);
    switch (command[0]) {
      case commandKinds.put: {
        const { revision, prevKv } = yield* keyspace.put(receivedPut.decode(request));
        this.counts.puts++;
        return encodeResult(revision, prevKv ? putResponse.encode({ prevKv }) : emptyBody);
      }
      case commandKinds.delete: {
        const result = yield* keyspace.delete(deleteRangeRequest.decode(request));
        this.counts.deletions++;
        return yield* encodeLongResult(result.revision, yield* encodeDeletion(result, stepEntries));
      }
      case commandKinds.txn: {
        const result = yield* keyspace.transact(receivedTxn.decode(request));
        this.counts.recordTransaction(result);
        return yield* encodeLongResult(result.revision, yield* encodeTxn(result, stepEntries));
      }
      case commandKinds.leaseGrant: {
        const { ID, TTL } = leaseGrantRequest.decode(request);
        this.#emit({ kind: 'leaseGranted', lease: keyspace.leases.grant(ID, TTL) });
        return encodeResult(keyspace.revision, leaseGrantResponse.encode({ ID, TTL }));
      }
      case commandKinds.leaseRevoke: {
        const { ID } = leaseRequest.decode(request);
        return yield* this.#endLeases([ID], null, keyspace.revoke(ID));
      }
      case commandKinds.leaseExpire: {
        const expiry = leaseExpiry.decode(request);
        const { term, ids } = expiry;
        this.#emit({ kind: 'leaseExpiry', expiry });
        const expiredIds = term >= keyspace.leases.term ? ids : [];
        return yield* this.#endLeases(expiredIds, term, keyspace.expire(term, ids));
      }
      default:
        this.#administer(command[0], request);
        return encodeResult(keyspace.revision, emptyBody);
    }
  }

  /** Applies a write that changes no key or lease, and whose response is only a header. */
  #administer(kind: number | undefined, request: Uint8Array): void {
    const keyspace = this.#keyspace;
    switch (kind) {
      case commandKinds.compact:
      case commandKinds.ownCompact:
        this.#emit({ kind: 'compacting' });
        keyspace.compact(compactionRequest.decode(request).revision);
        return this.#emit({ kind: 'garbage' });
      case commandKinds.finishRestore: {
        const end = finishRestoreRequest.decode(request);
        if (this.#pendingRestore) finishRestore(this, this.#pendingRestore, end);
        this.#pendingRestore = undefined;
        return this.#emit({ kind: 'garbage' });
      }
      case commandKinds.member:
        this.#roster.publish(parsePublication(request));
        return this.#emit({ kind: 'members' });
      case commandKinds.memberChange:
        this.#roster.change(parseMemberChange(request));
        return this.#emit({ kind: 'members' });
      case commandKinds.renewal: {
        const renewal = parseRenewal(request);
        this.#roster.renew(renewal);
        if (renewal.disarmed === 'NOSPACE') this.#emit({ kind: 'spaceDisarmed' });
        return this.#emit({ kind: 'members' });
      }
      case commandKinds.corrupt:
        this.#roster.noteCorrupt(Buffer.from(request).toString());
        return this.#emit({ kind: 'members' });
      case commandKinds.level:
        this.#roster.raise(parseLevelUpgrade(request));
        return this.#emit({ kind: 'members' });
      case commandKinds.access:
        return accessChangeOf(request).apply(this.#access, request.subarray(1));
      case commandKinds.token:
        return this.#emit({ kind: 'token', note: tokenAnnouncement.decode(request) });
      default:
        throw new Error(`unknown command kind ${kind}: written by a newer version`);
    }
  }

  /** Revokes or expires leases by running `end`, and emits an event for each lease before and after. */
  *#endLeases(ids: readonly bigint[], term: number | null, end: Steps<number>): Steps<Uint8Array> {
    const leases = ids.flatMap((id) => this.#keyspace.leases.get(id) ?? []);
    let { revision } = this.#keyspace;
    for (const lease of leases) {
      if (lease.keys.size > 0) revision++;
      this.#emit({ kind: 'leaseEnding', lease, revision, term });
    }
    const result = encodeResult(yield* end, emptyBody);
    for (const lease of leases) this.#emit({ kind: 'leaseEnded', lease });
    return result;
  }

  /** @throws RefusedRequest when permission is denied */
  #checkPermissions(authorizer: Authorizer, command: Uint8Array): void {
    const request = command.subarray(1);
    switch (command[0]) {
      case commandKinds.put:
        return authorizer.put(receivedPut.decode(request));
      case commandKinds.delete:
        return authorizer.delete(deleteRangeRequest.decode(request));
      case commandKinds.txn:
        return authorizer.transact(receivedTxn.decode(request));
      case commandKinds.leaseGrant:
        return;
      case commandKinds.leaseRevoke:
        return authorizer.writeLease(leaseRequest.decode(request).ID);
      default:
        authorizer.requireRoot();
    }
  }

  query(query: StoreQuery): Uint8Array {
    query(this);
    return emptyBody;
  }

  snapshot(): Uint8Array {
    return Buffer.concat([...this.snapshotParts()]);
  }

  snapshotParts(): Iterable<Uint8Array> {
    const { sizes } = this.#keyspace;
    const header = encodeSnapshotHeader({
      roster: this.#roster.save(),
      access: this.#access.save(),
      databaseBytes: sizes.isMeasured ? sizes.databaseBytes : undefined,
      pendingRestore: this.#pendingRestore,
    });
    const parts = snapshotParts(this.#keyspace);
    return (function* () {
      yield header;
      yield* parts;
    })();
  }

  restore(snapshot: Uint8Array): void {
    const restoring = this.restoreParts();
    restoring.add(snapshot);
    restoring.finish();
  }

  restoreParts(): Assembler<Uint8Array, void> {
    const keyspace = this.#createKeyspace();
    const reader = new SnapshotReader(keyspace);
    let header: Buffer | null = Buffer.alloc(0);
    let pendingRestore: PendingRestore | undefined;
    return {
      add: (part) => {
        if (header === null) return reader.add(part);
        header = Buffer.concat([header, part]);
        const found = decodeSnapshotHeader(header);
        if (found === null) return;
        const [{ roster, access, databaseBytes }, rest] = found;
        reader.databaseBytes = databaseBytes;
        this.#roster = new Roster(roster);
        this.#access = new AccessControl(access);
        pendingRestore = found[0].pendingRestore;
        header = null;
        if (rest.length > 0) reader.add(rest);
      },
      finish: () => {
        reader.finish();
        // Reads and watches use the previous keyspace until this point.
        this.#keyspace = keyspace;
        this.#pendingRestore = pendingRestore;
        // The member that took the snapshot may not have finished its garbage collection.
        this.#emit({ kind: 'garbage' });
        this.#emit({ kind: 'changed' });
        this.#emit({ kind: 'members' });
      },
    };
  }
}
