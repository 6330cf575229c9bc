/** A node process in the identity simulation: a replica with its identity guard and file store. */

import { Guard, type Standing } from '../../../src/cluster/identity/index.ts';
import type { ClusterReplica } from '../../../src/cluster/replica/cluster-replica.ts';
import { startReplica } from '../../../src/cluster/startup/start-replica.ts';
import { type Network, sessionFormat } from '../../../src/cluster/transport/index.ts';
import { mountDisk } from '../../../src/lab/model/disk/mounted-disk.ts';
import type { SimulatedDisk } from '../../../src/lab/model/disk/simulated-disk.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import { NodeClock } from '../../../src/lab/model/time/node-clock.ts';
import type { StateMachine } from '../../../src/machine/machine.ts';
import { SessionMachine } from '../../../src/machine/sessions.ts';
import { FileStore } from '../../../src/persistence/index.ts';
import { defaultSettings, type RaftView } from '../../../src/raft/index.ts';
import type { Clock } from '../../../src/replica/index.ts';

export interface ProcessOptions {
  readonly node: string;
  readonly initialMembers: readonly string[];
  readonly disk: SimulatedDisk;
  readonly network: Network;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly snapshotEntries: number;
  readonly mayRejoin: boolean;
  /** Called before the state machine appends `write` to the `earlier` writes. */
  readonly onApply: (write: string, earlier: readonly string[]) => void;
  readonly onAdmissionStatus: (admissionStatus: Standing) => void;
  readonly onHalted: (reason: string) => void;
}

const text = {
  encode: (value: string): Uint8Array => Buffer.from(value),
  decode: (bytes: Uint8Array): string => Buffer.from(bytes).toString(),
};

const format = sessionFormat({ command: text, result: text });

/** Records all writes in order. A query returns them, separated by spaces. */
class Journal implements StateMachine<string, null, string, Uint8Array> {
  #writes: string[] = [];
  readonly #onApply: ProcessOptions['onApply'];

  constructor(onApply: ProcessOptions['onApply']) {
    this.#onApply = onApply;
  }

  apply(write: string): string {
    this.#onApply(write, this.#writes);
    this.#writes.push(write);
    return '';
  }

  query(): string {
    return this.#writes.join(' ');
  }

  snapshot(): Uint8Array {
    return text.encode(this.query());
  }

  restore(snapshot: Uint8Array): void {
    this.#writes = text.decode(snapshot).split(' ').filter(Boolean);
  }
}

export class Process {
  readonly guard: Guard;
  readonly clock: NodeClock;
  /** Null until the store is loaded. */
  replica: ClusterReplica<string, null, string> | null = null;
  core: RaftView | null = null;
  /** Stands in for the scrub, which verifies the checksums of a real node's files. */
  checkFiles: () => Promise<void> = async () => {};

  constructor(options: ProcessOptions) {
    const { node, initialMembers, rng, mayRejoin, onAdmissionStatus, onHalted } = options;
    const disk = mountDisk(options.disk);
    const createId = (): string => rng.seed().toString(16);
    this.clock = new NodeClock({ clock: options.clock, rate: 1, deferMs: 0 });
    this.guard = new Guard({
      node,
      initialNodes: initialMembers,
      disk,
      clock: this.clock,
      createId,
      mayRejoin,
      onChange: onAdmissionStatus,
      checkFiles: () => this.checkFiles(),
      onSaveFailed: (error) => onHalted(`${error?.message}`),
    });
    const store = new FileStore({
      disk,
      node,
      format: format.command,
      segmentBytes: 8192,
      createId,
    });
    this.#start(options, store).catch((error: Error) => onHalted(error.stack ?? error.message));
  }

  async #start(options: ProcessOptions, store: FileStore<LoggedCommand>): Promise<void> {
    const { node, initialMembers, network, rng, snapshotEntries, onApply, onHalted } = options;
    const { guard, clock } = this;
    const sizeOf = ({ length }: string): number => length;
    this.replica = await startReplica<string, null, string>({
      node,
      first: initialMembers,
      guard,
      clock,
      store,
      sizeOf,
      seed: rng.seed(),
      settings: { ...defaultSettings, snapshotEntries, trailingEntries: 5 },
      machine: new SessionMachine(new Journal(onApply), { sizeOf, results: text }),
      links: {
        network,
        format,
        cluster: '',
        isDurable: true,
        relaying: true,
        checkCommand: () => {},
        onMalformed: (_, fault) => onHalted(fault),
      },
      observer: {
        onLoaded: (core) => {
          this.core = core;
        },
        onHalted,
      },
    });
  }
}

type LoggedCommand = ReturnType<typeof format.command.decode>;
