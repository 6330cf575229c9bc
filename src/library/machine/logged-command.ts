/** The commands in a node's log, and their formats on disk and in messages. */

import { isBinaryCommand, sessionFormat } from '../../cluster/transport/index.ts';
import type { BinaryFormat } from '../../cluster/transport/packets.ts';
import { exactlyOnce } from '../../machine/exactly-once.ts';
import { bytesFormat } from '../../machine/json-format.ts';
import type { SessionCommand, SessionResult } from '../../machine/session-command.ts';
import { parseSessionCommand } from '../../machine/session-wire.ts';
import type { SessionMachine } from '../../machine/sessions.ts';
import type { CommandFormat } from '../../persistence/index.ts';
import {
  type InternalCommand,
  isInternalCommand,
  parseInternalCommand,
} from './internal-commands.ts';
import { parseText, type Text, textBytes, textBytesFormat, textFormat } from './text.ts';
import type { AnyTextMachine, QueryRequest } from './text-machine.ts';

/** A command in a node's log: a session command with the encoded client command as text. */
export type LoggedCommand = SessionCommand<Text>;
export type LoggedResult = SessionResult<Text>;

/** The format of commands and results in messages. */
export const loggedFormat: BinaryFormat<LoggedCommand, LoggedResult> = sessionFormat<Text, Text>({
  command: textBytesFormat,
  result: textBytesFormat,
});

/** The on-disk format of commands. It writes binary, and also reads the JSON of old stored logs. */
export const loggedCommandFormat: CommandFormat<LoggedCommand> = {
  encode: loggedFormat.command.encode,
  decode(bytes) {
    if (isBinaryCommand(bytes)) return loggedFormat.command.decode(bytes);
    const { buffer, byteOffset, byteLength } = bytes;
    const json = Buffer.from(buffer, byteOffset, byteLength).toString();
    return parseSessionCommand(JSON.parse(json), parseText);
  },
};

/** Wraps the machine with sessions, so that a retried command takes effect only once. */
export function withSessions<Query>(
  machine: AnyTextMachine<Query>,
): SessionMachine<Text, QueryRequest<Query>, Text> {
  return exactlyOnce(machine, {
    sizeOf: textBytes,
    results: textFormat,
    snapshots: bytesFormat,
  });
}

/** Returns the internal command in a logged command, or null if it contains none. */
export function internalCommandIn(command: LoggedCommand): InternalCommand | null {
  return command.kind === 'command' && isInternalCommand(command.command)
    ? parseInternalCommand(command.command)
    : null;
}
