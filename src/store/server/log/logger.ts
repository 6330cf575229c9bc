/** Formats log lines like etcd, so that existing tools can parse them. */

import { escapeControls } from '../../../common/escape-controls.ts';

export const logLevels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;
export type LogLevel = (typeof logLevels)[number];

export type LogFormat = 'json' | 'console';

type Fields = { readonly [name: string]: unknown };

/** Logs a message. Never blocks and never throws. */
export type Log = (level: LogLevel, msg: string, fields?: Fields) => void;

/** @param minLevel the lowest level that is written */
export function createLog(
  minLevel: LogLevel,
  output: { write(line: string, level: LogLevel): void },
  format: LogFormat = 'json',
): Log {
  return (level, msg, fields = {}) => {
    if (logLevels.indexOf(level) < logLevels.indexOf(minLevel)) return;
    output.write(lineOf(format, level, msg, fields), level);
  };
}

/** Formats a log line without its newline. Control characters in the message and the fields are escaped. */
export function lineOf(format: LogFormat, level: LogLevel, msg: string, fields: Fields): string {
  const head = { level, ts: new Date().toISOString(), caller: 'raftwright', msg };
  if (format === 'json') return escapeControls(JSON.stringify({ ...head, ...fields }, withBigints));
  const rest = JSON.stringify(fields, withBigints);
  const columns = [head.ts, level, head.caller, msg, ...(rest === '{}' ? [] : [rest])];
  return columns.map(escapeControls).join('\t');
}

/** Lease and member IDs are bigints, on which `JSON.stringify` would throw. */
const withBigints = (_: string, value: unknown): unknown =>
  typeof value === 'bigint' ? String(value) : value;
