/** Log lines as JSON on stderr, in the form that tools for etcd read. */

import { escapeControls } from '../../../common/escape-controls.ts';

export const logLevels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;
export type LogLevel = (typeof logLevels)[number];

export type Log = (
  level: LogLevel,
  msg: string,
  fields?: { readonly [name: string]: unknown },
) => void;

/** @param least the lowest level that is written */
export function logAbove(least: LogLevel): Log {
  return (level, msg, fields = {}) => {
    if (logLevels.indexOf(level) < logLevels.indexOf(least)) return;
    const ts = new Date().toISOString();
    const line = JSON.stringify({ level, ts, caller: 'raftwright', msg, ...fields });
    process.stderr.write(`${escapeControls(line)}\n`);
  };
}
