/** Log lines as JSON, in the form that tools for etcd read. */

import { escapeControls } from '../../../common/escape-controls.ts';
import { type Output, standardError } from './output.ts';

export const logLevels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;
export type LogLevel = (typeof logLevels)[number];

type Fields = { readonly [name: string]: unknown };

/** Never waits and never throws. */
export type Log = (level: LogLevel, msg: string, fields?: Fields) => void;

/** The output of the log: stderr. */
export const logOutput = (): Output =>
  standardError((lost, cause) => lineOf('error', 'log lines were lost', { lost, cause }));

/** @param least the lowest level that is written */
export function logAbove(least: LogLevel, output: Pick<Output, 'write'>): Log {
  return (level, msg, fields = {}) => {
    if (logLevels.indexOf(level) < logLevels.indexOf(least)) return;
    output.write(lineOf(level, msg, fields));
  };
}

function lineOf(level: LogLevel, msg: string, fields: Fields): string {
  const ts = new Date().toISOString();
  const line = { level, ts, caller: 'raftwright', msg, ...fields };
  return escapeControls(JSON.stringify(line, withBigints));
}

/** `JSON.stringify` throws at the id of a lease or member. */
const withBigints = (_: string, value: unknown): unknown =>
  typeof value === 'bigint' ? String(value) : value;
