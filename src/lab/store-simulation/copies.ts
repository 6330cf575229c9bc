/** The rule "nothing large is sent twice". It reads what members write to their connections. */

import type { Fields } from '../../raft/parsing/fields.ts';
import { longBytes } from '../../replica/relaying/conversation.ts';
import { decodePacket } from '../../transport/packets.ts';
import type { Sent } from '../simulation/hosts.ts';
import type { World } from './world.ts';

/** A copy of a smaller part costs less than a tenth of a second on the thinnest link. */
const largeBytes = 10_000;

export class Copies {
  readonly #world: World;
  /** The names of the large parts that each connection has carried, and how many messages had found no space then. */
  readonly #carried = new WeakMap<object, Map<string, number>>();
  /** A command that was refused must be forwarded again. */
  #refusals = 0;

  constructor(world: World) {
    this.#world = world;
  }

  follow({ connection, from, to, message }: Sent): void {
    const packet = decodePacket(message);
    // A relayed message may be lost on a later connection.
    if (packet.kind === 'survey' || (packet.kind === 'relayed' && packet.path.length > 0)) return;
    const { type, outcome } = packet.payload;
    if (type === 'forwardResponse' && (outcome as Fields)['kind'] === 'refused') this.#refusals++;
    // A new detour drops long messages. The short ones behind them are refused, and sent again.
    if (packet.kind === 'relayed' && message.length <= longBytes) return;
    const origin = packet.kind === 'relayed' ? packet.origin : from;
    const carried = this.#carried.get(connection) ?? new Map<string, number>();
    this.#carried.set(connection, carried);
    // A member ignores what it has no room for, so that must be sent again.
    const ignored = this.#world.reached.get('a message finds no space') ?? 0;
    for (const part of largePartsOf(packet.payload, this.#refusals)) {
      const name = `${part} of ${origin}`;
      if (carried.get(name) === ignored)
        this.#world.break('nothing large is sent twice', `${from} sends ${name} to ${to} again`);
      carried.set(name, ignored);
    }
  }
}

const lengthOf = (bytes: unknown): number => (bytes instanceof Uint8Array ? bytes.length : 0);

/** The names of the large entries, blocks of a snapshot, or command in a message. */
function largePartsOf(fields: Fields, refusals: number): string[] {
  const { type, term, entries, snapshot, offset, data, id, command } = fields;
  switch (type) {
    case 'appendRequest':
      return (entries as Fields[])
        .filter((entry) => lengthOf(entry['command']) >= largeBytes)
        .map((entry) => `entry ${entry['index']} in term ${term}`);
    case 'snapshotRequest': {
      // A copy may begin at another offset, so each whole block has a name.
      const first = Math.ceil(Number(offset) / largeBytes);
      const end = Math.floor((Number(offset) + lengthOf(data)) / largeBytes);
      const name = `snapshot ${(snapshot as Fields)['index']} in term ${term}`;
      return Array.from(
        { length: end - first },
        (_, at) => `byte ${(first + at) * largeBytes} of ${name}`,
      );
    }
    case 'forwardRequest':
      return lengthOf(command) >= largeBytes
        ? [`forwarded command ${id}, after ${refusals} refusals,`]
        : [];
    default:
      return [];
  }
}
