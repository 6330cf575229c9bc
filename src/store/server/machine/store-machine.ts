/**
 * The state machine of the store: a key-value store with the members' addresses. A command is a byte
 * for its kind and the client's own request. A result is the answer without its header.
 */

import { Slabs } from '../../../common/slabs.ts';
import type { Assembler, MachineFiles, SteppingMachine } from '../../../machine/machine.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  putResponse,
  txnRequest,
} from '../../api/kv.ts';
import { leaseGrantRequest, leaseGrantResponse, leaseRequest } from '../../api/lease.ts';
import { AccessControl, type AccessState } from '../../mvcc/access.ts';
import { KeyValueStore } from '../../mvcc/key-value-store.ts';
import type { Lease } from '../../mvcc/leases.ts';
import { RefusedRequest } from '../../mvcc/requests.ts';
import { Rights } from '../../mvcc/rights.ts';
import { atOnce, type Steps } from '../../mvcc/steps.ts';
import { type TokenNote, tokenNote } from '../auth/tokens.ts';
import { accessChangeOf } from './access-changes.ts';
import { encodeDeletion, encodeTxn } from './answers.ts';
import type { KeysOnDisk } from './key-storage.ts';
import { leaseExpiry } from './lease-expiry.ts';
import { OperationCounts } from './operation-counts.ts';
import { countPuts, putsIn } from './plain-puts.ts';
import { finishRestore, type PendingRestore, restoreEnd } from './restored-revision.ts';
import { encodeLongResult, encodeRefusal, encodeResult } from './results.ts';
import {
  parseLevelRise,
  parseMemberChange,
  parsePublication,
  parseRenewal,
  Roster,
} from './roster.ts';
import { SnapshotReader, snapshotParts } from './snapshot-format.ts';
import { decodeBeginning, encodeBeginning } from './snapshot-header.ts';
import { decodeUserCommand } from './user-command.ts';

/** The kinds of commands. They stand in logs, so they must not change. */
export const commandKinds = {
  put: 1,
  delete: 2,
  txn: 3,
  compact: 4,
  member: 5,
  leaseGrant: 6,
  leaseRevoke: 7,
  leaseExpire: 8,
  /** A change of users or roles: see access-changes.ts. */
  access: 9,
  /** A user has given the password: see tokens.ts. */
  token: 10,
  /** Any command of a client, with its user: see user-command.ts. */
  asUser: 11,
  /** A compaction that the store has decided by itself. */
  ownCompact: 12,
  memberChange: 13,
  /** The name of a member whose keys differ from those of the others. */
  corrupt: 14,
  /** All members understand more than before: see cluster/levels.ts. */
  level: 15,
  /** The puts of several clients: see plain-puts.ts. The result has the revision of the last. */
  puts: 16,
  /** The first start of a restored cluster: see backup/revisions.ts. */
  finishRestore: 17,
  /** A member has a new address, or has replaced its former self: see cluster/publish.ts. */
  renewal: 18,
} as const;

export type CommandKind = (typeof commandKinds)[keyof typeof commandKinds];

/**
 * The level of the cluster that each newer kind needs, because older members stop at it. They would
 * overlook a new field of a request, so a request that has one needs a kind of its own.
 */
export const neededLevels: ReadonlyMap<CommandKind, number> = new Map([
  [commandKinds.puts, 2],
  [commandKinds.finishRestore, 3],
  [commandKinds.renewal, 3],
]);

/** The commands of clients, for which a user needs rights. */
export const clientKinds: readonly number[] = [
  ...[commandKinds.put, commandKinds.delete, commandKinds.txn, commandKinds.compact],
  ...[commandKinds.leaseGrant, commandKinds.leaseRevoke, commandKinds.access],
  ...[commandKinds.memberChange, commandKinds.puts],
];

/** Commands stay in the log until a snapshot covers them. */
const commandMemory = new Slabs();

export function commandOf(kind: CommandKind, request: Uint8Array): Uint8Array {
  const command = commandMemory.take(1 + request.length);
  command[0] = kind;
  command.set(request, 1);
  return command;
}

/** How many operations of clients a command stands for. */
export const operationsIn = (command: Uint8Array): number =>
  command[0] === commandKinds.puts ? countPuts(command) : 1;

/** Reads from this node's copy, when that is linearizable. */
export type StoreQuery = (machine: StoreMachine) => void;

const nothing = new Uint8Array(0);

export class StoreMachine
  implements SteppingMachine<Uint8Array, StoreQuery, Uint8Array, Uint8Array>
{
  #store: KeyValueStore;
  readonly #createStore: () => KeyValueStore;
  #roster = new Roster();
  /** Called after a compaction, so that the driver can delete old versions little by little. */
  onCompacted: () => void = () => {};
  /** Called after a command, and after another state was restored. */
  onChanged: () => void = () => {};
  /** Called before a command, unless it is carried out in steps. */
  onApplying: () => void = () => {};
  onLeaseGranted: (lease: Lease) => void = () => {};
  onToken: (note: TokenNote) => void = () => {};
  /** The roster may have changed. */
  onMembers: () => void = () => {};
  #access = new AccessControl();
  #pendingRestore: PendingRestore | undefined;
  readonly counts: OperationCounts = new OperationCounts();
  readonly #disk: KeysOnDisk | null;
  /** Loads what commands read. Only there if the store would have to wait for it. */
  readonly prepare?: (commands: readonly Uint8Array[]) => Promise<void> | null;
  readonly applyInSteps?: (command: Uint8Array) => Uint8Array | Promise<Uint8Array>;
  readonly files?: MachineFiles;

  constructor(
    createStore: () => KeyValueStore = () => new KeyValueStore(),
    disk: KeysOnDisk | null = null,
  ) {
    this.#createStore = createStore;
    this.#store = createStore();
    this.#disk = disk;
    if (disk === null) return;
    this.prepare = (commands) => disk.prepare(this.#store, commands);
    this.applyInSteps = (command) =>
      disk.beginLong(this.#store, command) ? this.#applyLong(disk, command) : this.apply(command);
    if (disk.files !== undefined) this.files = disk.files;
  }

  get store(): KeyValueStore {
    return this.#store;
  }

  get roster(): Roster {
    return this.#roster;
  }

  get access(): AccessControl {
    return this.#access;
  }

  /** Whether the state is that of a backup. Clients must not see it yet. */
  get isRestorePending(): boolean {
    return this.#pendingRestore !== undefined;
  }

  /** Makes a new machine the first state of a restored cluster. */
  beginRestore(access: AccessState, pending: PendingRestore): void {
    this.#roster.raise({ level: neededLevels.get(commandKinds.finishRestore) ?? 0, members: [] });
    this.#access = new AccessControl(access);
    this.#pendingRestore = pending;
  }

  apply(command: Uint8Array): Uint8Array {
    this.onApplying();
    this.#disk?.enter();
    try {
      const permitted = this.#permitted(command);
      // The most frequent commands need no steps.
      const isPut = permitted[0] === commandKinds.put || permitted[0] === commandKinds.puts;
      const result = isPut ? this.#put(permitted) : atOnce(this.#carryOut(permitted));
      this.onChanged();
      return result;
    } catch (error) {
      return this.#refusalOf(error);
    }
  }

  async #applyLong(disk: KeysOnDisk, command: Uint8Array): Promise<Uint8Array> {
    const pause = async (): Promise<void> => {
      await disk.pause();
      disk.enter();
    };
    disk.enter();
    try {
      const steps = this.#carryOut(this.#permitted(command));
      const result = await this.#store.inSteps(steps, pause);
      this.onChanged();
      return result;
    } catch (error) {
      return this.#refusalOf(error);
    }
  }

  #put(command: Uint8Array): Uint8Array {
    if (command[0] === commandKinds.puts) {
      const puts = putsIn(command);
      this.#store.putAll(puts);
      this.counts.puts += puts.length;
      return encodeResult(this.#store.revision, nothing);
    }
    const { revision, prevKv } = this.#store.put(putRequest.decode(command, 1));
    this.counts.puts++;
    return encodeResult(revision, prevKv ? putResponse.encode({ prevKv }) : nothing);
  }

  /** @throws the error itself, if it is no refusal */
  #refusalOf(error: unknown): Uint8Array {
    if (error instanceof RefusedRequest) return encodeRefusal(error.refusal, this.#store.revision);
    throw error;
  }

  /**
   * Takes the user off a command.
   *
   * @throws RefusedRequest when the user may not do this
   */
  #permitted(command: Uint8Array): Uint8Array {
    const kind = command[0] ?? 0;
    if (kind === commandKinds.asUser) {
      const { identity, command: inner } = decodeUserCommand(command.subarray(1));
      this.#checkRights(new Rights(this.#access, this.#store.leases, identity), inner);
      return inner;
    }
    // It was sent when users were not checked yet.
    if (this.#access.isEnabled && clientKinds.includes(kind)) throw new RefusedRequest('userEmpty');
    return command;
  }

  /** Deletions are carried out in steps, all other commands in one. */
  *#carryOut(command: Uint8Array): Steps<Uint8Array> {
    const store = this.#store;
    const request = command.subarray(1);
    switch (command[0]) {
      case commandKinds.put:
      case commandKinds.puts:
        return this.#put(command);
      case commandKinds.delete: {
        const result = yield* store.deleteInSteps(deleteRangeRequest.decode(request));
        this.counts.deletions++;
        return yield* encodeLongResult(result.revision, yield* encodeDeletion(result));
      }
      case commandKinds.txn: {
        const result = yield* store.transactInSteps(txnRequest.decode(request));
        this.counts.noteTransaction(result);
        return yield* encodeLongResult(result.revision, yield* encodeTxn(result));
      }
      case commandKinds.compact:
      case commandKinds.ownCompact:
        store.compact(compactionRequest.decode(request).revision);
        this.onCompacted();
        return encodeResult(store.revision, nothing);
      case commandKinds.finishRestore: {
        const end = restoreEnd.decode(request);
        if (this.#pendingRestore) finishRestore(this, this.#pendingRestore, end);
        this.#pendingRestore = undefined;
        this.onCompacted();
        return encodeResult(store.revision, nothing);
      }
      case commandKinds.member: {
        this.#roster.publish(parsePublication(request));
        this.onMembers();
        return encodeResult(store.revision, nothing);
      }
      case commandKinds.memberChange:
        this.#roster.change(parseMemberChange(request));
        this.onMembers();
        return encodeResult(store.revision, nothing);
      case commandKinds.renewal:
        this.#roster.renew(parseRenewal(request));
        this.onMembers();
        return encodeResult(store.revision, nothing);
      case commandKinds.corrupt:
        this.#roster.noteCorrupt(Buffer.from(request).toString());
        this.onMembers();
        return encodeResult(store.revision, nothing);
      case commandKinds.level:
        this.#roster.raise(parseLevelRise(request));
        this.onMembers();
        return encodeResult(store.revision, nothing);
      case commandKinds.leaseGrant: {
        const { ID, TTL } = leaseGrantRequest.decode(request);
        this.onLeaseGranted(store.leases.grant(ID, TTL));
        return encodeResult(store.revision, leaseGrantResponse.encode({ ID, TTL }));
      }
      case commandKinds.leaseRevoke:
        return encodeResult(yield* store.revokeInSteps(leaseRequest.decode(request).ID), nothing);
      case commandKinds.leaseExpire: {
        const { term, ids } = leaseExpiry.decode(request);
        return encodeResult(yield* store.expireInSteps(term, ids), nothing);
      }
      case commandKinds.access:
        accessChangeOf(request).apply(this.#access, request.subarray(1));
        return encodeResult(store.revision, nothing);
      case commandKinds.token:
        this.onToken(tokenNote.decode(request));
        return encodeResult(store.revision, nothing);
      default:
        throw new Error(
          `a command has the unknown kind ${command[0]}: a newer version has written it`,
        );
    }
  }

  /** @throws RefusedRequest when a user may not do this */
  #checkRights(rights: Rights, command: Uint8Array): void {
    const request = command.subarray(1);
    switch (command[0]) {
      case commandKinds.put:
        return rights.put(putRequest.decode(request));
      case commandKinds.delete:
        return rights.delete(deleteRangeRequest.decode(request));
      case commandKinds.txn:
        return rights.transact(txnRequest.decode(request));
      case commandKinds.leaseGrant:
        return;
      case commandKinds.leaseRevoke:
        return rights.writeLease(leaseRequest.decode(request).ID);
      default:
        rights.demandRoot();
    }
  }

  query(query: StoreQuery): Uint8Array {
    query(this);
    return nothing;
  }

  snapshot(): Uint8Array {
    return Buffer.concat([...this.snapshotParts()]);
  }

  snapshotParts(): Iterable<Uint8Array> {
    const beginning = encodeBeginning({
      roster: this.#roster.save(),
      access: this.#access.save(),
      pendingRestore: this.#pendingRestore,
    });
    const parts = snapshotParts(this.#store, this.#roster.level > 0);
    return (function* () {
      yield beginning;
      yield* parts;
    })();
  }

  restore(snapshot: Uint8Array): void {
    const restoring = this.restoreParts();
    restoring.add(snapshot);
    restoring.finish();
  }

  restoreParts(): Assembler<Uint8Array, void> {
    const store = this.#createStore();
    const reader = new SnapshotReader(store);
    let beginning: Buffer | null = Buffer.alloc(0);
    let pendingRestore: PendingRestore | undefined;
    return {
      add: (part) => {
        if (beginning === null) return reader.add(part);
        beginning = Buffer.concat([beginning, part]);
        const found = decodeBeginning(beginning);
        if (found === null) return;
        const [{ roster, access }, rest] = found;
        this.#roster = new Roster(roster);
        this.#access = new AccessControl(access);
        pendingRestore = found[0].pendingRestore;
        beginning = null;
        if (rest.length > 0) reader.add(rest);
      },
      finish: () => {
        reader.finish();
        // Until now, reads and watches have used the state from before.
        this.#store = store;
        this.#pendingRestore = pendingRestore;
        // The member that took the snapshot may not have come to the end of its last compaction.
        this.onCompacted();
        this.onChanged();
        this.onMembers();
      },
    };
  }
}
