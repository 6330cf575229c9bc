/**
 * Adapts a user's machine for a replica: commands and results are strings, snapshots are bytes. All
 * values are copied on their way in and out, so that the machine shares no objects.
 */

import { messageOf } from '../../common/message-of.ts';
import { isError } from '../../common/realm.ts';
import { EncodedSnapshots } from '../../machine/encoded-snapshots.ts';
import type { Assembler, MachineFiles, StateMachine } from '../../machine/machine.ts';
import { OpenParts } from '../../machine/snapshot-parts.ts';
import type { RestoreCheck } from '../divergence/restore-check.ts';
import type { NodeFormats } from '../formats.ts';
import { isInternalCommand } from './internal-commands.ts';
import { emptyText, errorText, previewText, type Text, versionOf } from './text.ts';

/** A query to the local machine. `failure` receives the error if the machine throws. */
export type QueryRequest<Query> = {
  failure: { readonly error: unknown } | null;
} & (
  | { readonly query: Query }
  /** Runs other requests, in a batch: see query-batches.ts. */
  | { readonly run: () => void }
  /** Requests a snapshot for a backup. Its parts can be read while further commands are applied, until a restore. */
  | { readonly take: (parts: Iterable<Uint8Array>) => void }
);

/** The result of an internal command. The user's machine never sees such commands. */
const internalResult: Text = 'n' as Text;

/** A `TextMachine`, whatever the types of the user's machine are. */
export type AnyTextMachine<Query> = StateMachine<Text, QueryRequest<Query>, Text, Uint8Array>;

export interface TextMachineOptions<Command, Query, Result, Snapshot> {
  readonly machine: StateMachine<Command, Query, Result, Snapshot>;
  readonly formats: NodeFormats<Command, Result, Snapshot>;
  readonly hasVersion?: boolean;
  readonly restoreCheck?: RestoreCheck | null;
  /** Called after each command that has taken effect, except internal commands. */
  readonly onApplied?: ((command: Text, result: Text) => void) | null;
}

export class TextMachine<Command, Query, Result, Snapshot> implements AnyTextMachine<Query> {
  readonly #machine: StateMachine<Command, Query, Result, Snapshot>;
  readonly #formats: NodeFormats<Command, Result, Snapshot>;
  readonly #snapshots: EncodedSnapshots<Command, Query, Result, Snapshot>;
  readonly #hasVersion: boolean;
  readonly #restoreCheck: RestoreCheck | null;
  /** The snapshots that backups may still be reading. A restore first closes them, because it discards their state. */
  #backups: OpenParts[] = [];
  readonly #onApplied: ((command: Text, result: Text) => void) | null;
  readonly prepare?: (commands: readonly Text[]) => Promise<void> | null;
  readonly prepareQuery?: (request: QueryRequest<Query>) => Promise<void> | null;
  readonly files?: MachineFiles;

  constructor(options: TextMachineOptions<Command, Query, Result, Snapshot>) {
    const { machine, formats, hasVersion = false, restoreCheck = null, onApplied = null } = options;
    this.#restoreCheck = restoreCheck;
    this.#machine = machine;
    this.#formats = formats;
    this.#hasVersion = hasVersion;
    this.#onApplied = onApplied;
    this.#snapshots = new EncodedSnapshots(machine, formats.snapshot);
    if (machine.prepare !== undefined) {
      const decode = (text: Text): Command => formats.command.decode(text);
      this.prepare = (texts) =>
        machine.prepare?.(texts.filter((text) => !isInternalCommand(text)).map(decode)) ?? null;
    }
    if (machine.prepareQuery !== undefined) {
      this.prepareQuery = (request) => {
        if (!('query' in request)) return null;
        const fail = (error: unknown): void => {
          request.failure = { error };
        };
        try {
          return machine.prepareQuery?.(request.query)?.catch(fail) ?? null;
        } catch (error) {
          fail(error);
          return null;
        }
      };
    }
    if (machine.files !== undefined) this.files = machine.files;
  }

  /** @throws Error if the state machine throws. The node must then stop, because its state may have diverged */
  apply(text: Text): Text {
    if (isInternalCommand(text)) return internalResult;
    let result: Result;
    try {
      result = this.#execute(this.#formats.command.decode(text), versionOf(text));
    } catch (error) {
      const failure = new Error(
        `the machine threw while applying the command ${previewText(text)}: ${messageOf(error)}. ` +
          'Every node that applies it will stop. The command stays in the log: start the nodes ' +
          'again with a machine that can apply it. (Report a failed command by returning a ' +
          'result, not by throwing.)',
        { cause: error },
      );
      // The stack of the machine's own error is more useful than the stack of this wrapper.
      if (isError(error)) failure.stack = `${failure.message}\n${error.stack}`;
      throw failure;
    }
    const encoded = this.#encodeResult(result);
    this.#onApplied?.(text, encoded);
    return encoded;
  }

  #encodeResult(result: Result): Text {
    try {
      return this.#formats.result.encode(result);
    } catch (error) {
      // The command has already taken effect, so do not stop the node. Only report the encoding error to the client.
      return errorText(messageOf(error));
    }
  }

  #execute(command: Command, version: number): Result {
    return this.#hasVersion ? this.#machine.apply(command, version) : this.#machine.apply(command);
  }

  /** Runs a query. An exception is passed to the caller and does not stop the node, because queries change no state. */
  query(request: QueryRequest<Query>): Text {
    if (request.failure !== null) return emptyText; // `prepareQuery` has failed
    try {
      if ('query' in request) return this.queryLocal(request.query);
      if ('run' in request) request.run();
      else request.take(this.#openBackup());
      return emptyText;
    } catch (error) {
      request.failure = { error };
      return emptyText;
    }
  }

  #openBackup(): OpenParts {
    if (this.files !== undefined) {
      throw new Error(
        'a backup cannot include the files of a machine: copy a snapshot of them instead',
      );
    }
    const parts = new OpenParts(this.snapshotParts());
    this.#backups = [...this.#backups.filter(({ isOpen }) => isOpen), parts];
    return parts;
  }

  /** Queries the machine's current state. */
  queryLocal(query: Query): Text {
    return this.#formats.result.encode(this.#machine.query(query));
  }

  snapshot(): Uint8Array {
    return this.#snapshots.snapshot();
  }

  snapshotParts(): Iterable<Uint8Array> {
    return this.#snapshots.snapshotParts();
  }

  restore(snapshot: Uint8Array): void {
    for (const parts of this.#backups) parts.return();
    const given = this.#restoreCheck?.wants(snapshot.length) ? Buffer.from(snapshot) : null;
    this.#snapshots.restore(snapshot);
    this.#restoreCheck?.onRestored(given);
  }

  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    for (const parts of this.#backups) parts.return();
    const given: Buffer[] | null = this.#restoreCheck?.wants(bytes) ? [] : null;
    const restoring = this.#snapshots.restoreParts(bytes);
    return {
      add(part) {
        given?.push(Buffer.from(part));
        restoring.add(part);
      },
      finish: () => {
        restoring.finish();
        this.#restoreCheck?.onRestored(given && Buffer.concat(given));
      },
    };
  }
}
