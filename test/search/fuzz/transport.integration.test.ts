/** Fuzzes a node's network input, and the encoding of state machine values. */

import assert from 'node:assert/strict';
import { type Handshake, parseHandshake } from '../../../src/cluster/identity/handshake.ts';
import { mergeRecords } from '../../../src/cluster/identity/record.ts';
import {
  binaryPeerFormat,
  decodePacket,
  encodePacket,
} from '../../../src/cluster/transport/packets.ts';
import {
  FrameError,
  type FrameKind,
  FrameReader,
  frame,
} from '../../../src/cluster/transport/tcp/frames.ts';
import { loggedFormat } from '../../../src/library/machine/logged-command.ts';
import { jsonFormat } from '../../../src/machine/json-format.ts';
import { asNodeId, nextInteger, type Random } from '../../../src/raft/index.ts';
import type { Packet } from '../../../src/replica/index.ts';
import { parsePeerMessage } from '../../../src/replica/parse-peer-message.ts';
import type { TypedFields } from '../../../src/replica/relaying/packet-fields.ts';
import { jsonValue, pick, randomArray, randomText, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { boundaryValue, mutateAnywhere, mutateBytes, splitBytes } from './mutators.ts';

interface TestFrame {
  readonly kind: FrameKind;
  readonly body: string;
}

function randomFrames(random: Random): TestFrame[] {
  return randomArray(random, 6, () => ({
    kind: pick(random, 'hello', 'welcome', 'refused', 'greeting', 'message', 'ping', 'pong'),
    body: randomText(random),
  }));
}

const streamOf = (frames: readonly TestFrame[]): Buffer =>
  Buffer.concat(frames.map(({ kind, body }) => frame(kind, Buffer.from(body, 'utf16le'))));

const maxBodyBytes = 1_000_000;

function read(chunks: readonly Uint8Array[]): TestFrame[] {
  const reader = new FrameReader(maxBodyBytes);
  const frames: TestFrame[] = [];
  for (const chunk of chunks) {
    reader.push(Buffer.from(chunk), ({ kind, body }) => {
      assert.ok(body.length <= maxBodyBytes);
      frames.push({ kind, body: Buffer.from(body).toString('utf16le') });
    });
  }
  return frames;
}

fuzz<{ readonly frames: readonly TestFrame[]; readonly chunks: readonly Uint8Array[] }>({
  name: 'transport frames round-trip regardless of chunk boundaries',
  file: import.meta.url,
  seeds: 500,
  generate(random) {
    const frames = randomFrames(random);
    return { frames, chunks: splitBytes(random, streamOf(frames)) };
  },
  check({ frames, chunks }) {
    // Shrinking may have made the parts of the input inconsistent.
    if (!Buffer.concat(chunks).equals(streamOf(frames))) return;
    assert.deepEqual(read(chunks), frames);
  },
});

fuzz<readonly Uint8Array[]>({
  name: 'a corrupted frame stream is rejected, or yields the same frames for any chunk boundaries',
  file: import.meta.url,
  seeds: 750,
  generate(random) {
    let stream = streamOf(randomFrames(random));
    do stream = mutateBytes(random, stream);
    while (withProbability(random, 0.3));
    return splitBytes(random, stream);
  },
  check(chunks) {
    const attempt = (parts: readonly Uint8Array[]): TestFrame[] | 'refused' => {
      try {
        return read(parts);
      } catch (error) {
        assert.ok(error instanceof FrameError, String(error));
        return 'refused';
      }
    };
    assert.deepEqual(attempt(chunks), attempt([Buffer.concat(chunks)]));
  },
});

function randomPacket(random: Random): Packet<TypedFields> {
  const name = () => asNodeId(pick(random, 'a', 'b', 'c'));
  const payload = {
    type: pick(random, 'heartbeatRequest', 'timeoutNow', 'forwardRequest', 'other'),
    term: nextInteger(random, 0, 5),
    id: 1,
    command: jsonValue(random),
  };
  switch (nextInteger(random, 0, 3)) {
    case 0:
      return { kind: 'direct', payload };
    case 1: {
      const path = randomArray(random, 3, name);
      return { kind: 'relayed', origin: name(), number: nextInteger(random, 0, 99), path, payload };
    }
    default: {
      const heard = Object.fromEntries(
        randomArray(random, 3, () => [name(), randomArray(random, 3, name)]),
      );
      return { kind: 'probe', probe: { number: nextInteger(random, 0, 99), heard } };
    }
  }
}

fuzz<Uint8Array>({
  name: 'a corrupted transport packet is rejected, or can be re-encoded and parsed by peers',
  file: import.meta.url,
  seeds: 1000,
  generate(random) {
    const bytes = Buffer.from(encodePacket(randomPacket(random)));
    return withProbability(random, 0.7) ? mutateBytes(random, bytes) : bytes;
  },
  check(bytes) {
    let packet: Packet<TypedFields>;
    try {
      packet = decodePacket(bytes);
    } catch (error) {
      assert.ok(error instanceof Error && !(error instanceof RangeError), String(error));
      return;
    }
    assert.deepEqual(decodePacket(encodePacket(packet)), packet);
    if (packet.kind === 'probe') return;
    try {
      assert.equal(
        parsePeerMessage('b', 'a', packet.payload, binaryPeerFormat(loggedFormat)).from,
        'b',
      );
    } catch (error) {
      assert.ok(error instanceof Error && !(error instanceof RangeError), String(error));
    }
  },
});

const position = { term: 2, index: 7 };
const binding = {
  node: 'a',
  generation: 0,
  directory: 'd',
  isAdmitted: true,
  since: position,
  mark: position,
};
const term = { term: 2, leader: { run: 'r', firstIndex: 3 }, commitIndex: 7 };
const record = { id: 'c', isUpgraded: false, bindings: [binding], terms: [term] };
const handshake: Handshake = {
  run: 'r',
  version: 1,
  directory: 'd',
  contents: 'empty',
  cluster: record,
  proposal: null,
  pledge: null,
  loss: null,
  mayRejoin: false,
  rejoinsAs: null,
  formerRoles: null,
  damage: 'a file is damaged',
  isUnreadable: false,
  voters: ['a'],
  isPetitioning: true,
  checked: ['r'],
  consents: ['r'],
};

fuzz<unknown>({
  name: 'a corrupted handshake is rejected, or yields a cluster record that can be sent again',
  file: import.meta.url,
  seeds: 1000,
  generate: (random) => mutateAnywhere(random, handshake),
  check(value) {
    let parsed: Handshake;
    try {
      parsed = parseHandshake(JSON.stringify(value) ?? '');
    } catch (error) {
      assert.ok(error instanceof Error && !(error instanceof RangeError), String(error));
      return;
    }
    const merged = { ...parsed, cluster: mergeRecords(record, parsed.cluster ?? record) };
    assert.deepEqual(parseHandshake(JSON.stringify(merged)), JSON.parse(JSON.stringify(merged)));
  },
});

fuzz<unknown>({
  name: 'a state machine value is either rejected by its format or round-trips',
  file: import.meta.url,
  seeds: 1000,
  generate: (random) => {
    const value = jsonValue(random);
    return withProbability(random, 0.5)
      ? mutateAnywhere(random, value)
      : [value, boundaryValue(random)];
  },
  check(value) {
    const format = jsonFormat((parsed) => parsed as unknown);
    let bytes: Uint8Array;
    try {
      bytes = format.encode(value);
    } catch (error) {
      assert.ok(error instanceof TypeError, String(error));
      return;
    }
    assert.deepEqual(format.decode(bytes), value);
  },
});
