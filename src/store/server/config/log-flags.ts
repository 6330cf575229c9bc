/** The logging flags. */

import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { phrase, setting } from '../../../common/phrase.ts';
import type { LogOutputOptions } from '../log/log-outputs.ts';
import { type LogLevel, logLevels } from '../log/logger.ts';
import type { Rotation } from '../log/rotation.ts';
import { FlagError, unitsMs } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

export interface LogFlags extends LogOutputOptions {
  readonly logLevel: LogLevel;
}

/** @throws FlagError */
export function logFlagsOf(rawFlags: RawFlags): LogFlags {
  if (rawFlags.choice('logger', ['zap', 'capnslog']) === 'capnslog') {
    rawFlags.ignore(
      'logger',
      phrase`lines use the format of zap; ${setting('log-format')} console is easier to read`,
    );
  }
  const logOutputs = outputsOf(rawFlags);
  return {
    logLevel: rawFlags.isOn('debug') ? 'debug' : levelOf(rawFlags),
    logFormat: rawFlags.text('log-format')
      ? rawFlags.choice('log-format', ['json', 'console'])
      : 'json',
    logOutputs,
    logRotation: rotationOf(rawFlags, logOutputs),
  };
}

const levelAliases: ReadonlyMap<string, LogLevel> = new Map([
  ['', 'info'],
  ['warning', 'warn'],
  ['dpanic', 'panic'],
]);

function levelOf(rawFlags: RawFlags): LogLevel {
  const text = rawFlags.text('log-level').toLowerCase();
  const found = levelAliases.get(text) ?? logLevels.find((level) => level === text);
  return found ?? rawFlags.choice('log-level', logLevels);
}

/**
 * Maps the names of log outputs that are not files to their streams. /dev/stdout and /dev/stderr are included, because
 * opening those paths fails if the stream is a socket, as it is under journald.
 */
const streams: ReadonlyMap<string, string> = new Map([
  ['default', 'stderr'],
  ['stderr', 'stderr'],
  ['/dev/stderr', 'stderr'],
  ['stdout', 'stdout'],
  ['/dev/stdout', 'stdout'],
  ['systemd/journal', 'systemd/journal'],
]);

function outputsOf(rawFlags: RawFlags): string[] {
  // --log-output is the flag's name up to etcd 3.4. As in that version, it overrides --log-outputs unless it is
  // "default".
  const usesLegacyFlag = rawFlags.list('log-output').some((output) => output !== 'default');
  const names = rawFlags.list(usesLegacyFlag ? 'log-output' : 'log-outputs');
  const outputs = new Set(names.map((name) => streams.get(name) ?? pathOf(name)));
  // As in etcd, /dev/null disables all other outputs too.
  if (outputs.has('/dev/null')) return [];
  if (outputs.has('systemd/journal')) outputs.delete('stderr');
  return outputs.size === 0 ? ['stderr'] : [...outputs];
}

function pathOf(name: string): string {
  try {
    return /^\w+:\/\//.test(name) ? fileURLToPath(name) : resolve(name);
  } catch {
    throw new FlagError(
      phrase`${setting('log-outputs')} expects stdout, stderr, systemd/journal or files, got ${name}`,
    );
  }
}

function rotationOf(rawFlags: RawFlags, outputs: readonly string[]): Rotation | null {
  const name = 'log-rotation-config-json';
  if (!rawFlags.isOn('enable-log-rotation')) {
    rawFlags.ignore(name, phrase`${setting('enable-log-rotation')} is off`);
    return null;
  }
  if (outputs.every((output) => streams.has(output))) {
    rawFlags.ignore('enable-log-rotation', phrase`${setting('log-outputs')} names no file`);
    return null;
  }
  const settings = settingsOf(rawFlags.text(name));
  const invalidValue = (key: string, kind: string): FlagError =>
    new FlagError(
      phrase`${key} in ${setting(name)} must be ${kind}, got ${JSON.stringify(settings.get(key))}`,
    );
  /** As in etcd, 0 stands for the default. */
  const count = (key: string, fallback: number): number => {
    const value = settings.get(key) ?? 0;
    if (typeof value !== 'number' || !Number.isInteger(value))
      throw invalidValue(key, 'an integer');
    return value > 0 ? value : fallback;
  };
  const isOn = (key: string): boolean => {
    const value = settings.get(key) ?? false;
    if (typeof value !== 'boolean') throw invalidValue(key, 'true or false');
    return value;
  };
  return {
    maxBytes: count('maxsize', 100) * 1024 ** 2,
    maxAgeMs: count('maxage', Number.POSITIVE_INFINITY) * 24 * unitsMs.h,
    maxBackups: count('maxbackups', Number.POSITIVE_INFINITY),
    isLocalTime: isOn('localtime'),
    isCompressed: isOn('compress'),
  };
}

/** Parses the log rotation JSON. As in Go, keys are case-insensitive. */
function settingsOf(json: string): ReadonlyMap<string, unknown> {
  try {
    const value: unknown = JSON.parse(json || '{}');
    if (typeof value === 'object' && !Array.isArray(value)) {
      return new Map(Object.entries(value ?? {}).map(([key, it]) => [key.toLowerCase(), it]));
    }
  } catch {
    // Ignore the parse error, because the `FlagError` thrown below has a clearer message.
  }
  throw new FlagError(
    phrase`${setting('log-rotation-config-json')} must be JSON such as {"maxsize": 100}, got ${json}`,
  );
}
