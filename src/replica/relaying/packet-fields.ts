/**
 * Packets as objects with a `type`, which both JSON and CBOR can carry:
 *
 * ```
 * {"type":"heartbeatRequest", …}                                   a direct message
 * {"type":"relay","origin":"n1","number":7,"path":["n3"],
 *  "message":{"type":"heartbeatRequest", …}}                       a relayed message
 * {"type":"survey","number":3,"heard":{"n1":["n2"],"n2":[]}}       a link probe message
 * ```
 */

import { isUint8Array } from '../../common/realm.ts';
import { asNodeId, type NodeId } from '../../raft/index.ts';
import { count, FieldFault, type Fields } from '../../raft/parsing/fields.ts';
import type { ProbeMessage } from './link-probe.ts';
import type { Packet } from './packet.ts';

/** The fields of a message. `type` determines which other fields are present. */
export interface TypedFields extends Fields {
  readonly type: string;
}

export function packetFields(packet: Packet<TypedFields>): TypedFields {
  switch (packet.kind) {
    case 'direct':
      return packet.payload;
    case 'relayed': {
      const { origin, number, path, payload } = packet;
      return { type: 'relay', origin, number, path, message: payload };
    }
    case 'probe':
      return { type: 'survey', number: packet.probe.number, heard: packet.probe.heard };
  }
}

/**
 * Parses a packet. The message in it is not checked yet.
 *
 * @throws FieldFault when the packet is malformed
 */
export function parsePacket<Payload extends TypedFields>(fields: Payload): Packet<Payload> {
  switch (fields.type) {
    case 'relay':
      return {
        kind: 'relayed',
        origin: parseNodeId(fields['origin'], 'origin'),
        number: count(fields['number'], 'number'),
        path: parseNodeIds(fields['path'], 'path'),
        payload: typedFields(fields['message'], 'message') as Payload,
      };
    case 'survey': {
      const heard = plainObject(fields['heard'], 'heard');
      for (const receiver in heard) parseNodeIds(heard[receiver], 'heard');
      const probe = {
        number: count(fields['number'], 'number'),
        heard: heard as ProbeMessage['heard'],
      };
      return { kind: 'probe', probe };
    }
    default:
      return { kind: 'direct', payload: fields };
  }
}

/** @throws FieldFault unless the value is an object with a `type` */
export function typedFields(value: unknown, fieldName: string): TypedFields {
  const fields = plainObject(value, fieldName);
  if (typeof fields['type'] !== 'string') throw new FieldFault(`${fieldName} has no type`);
  return fields as TypedFields;
}

function plainObject(value: unknown, fieldName: string): Fields {
  const isPlain =
    typeof value === 'object' && value !== null && !Array.isArray(value) && !isUint8Array(value);
  if (!isPlain) throw new FieldFault(`${fieldName} is not an object`);
  return value as Fields;
}

function parseNodeId(value: unknown, fieldName: string): NodeId {
  if (typeof value !== 'string' || value === '')
    throw new FieldFault(`${fieldName} is not a valid node ID`);
  return asNodeId(value);
}

function parseNodeIds(value: unknown, fieldName: string): readonly NodeId[] {
  if (!Array.isArray(value)) throw new FieldFault(`${fieldName} is not an array`);
  for (const item of value) parseNodeId(item, fieldName);
  return value as readonly NodeId[];
}
