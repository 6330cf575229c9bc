/** The output of `raftwright wal inspect --json`: one object per line, with a `kind`. */

import { problemText } from '../../../persistence/integrity/file-corruption.ts';
import type { Corruption, RecordLocation } from '../../../persistence/log/log-reading.ts';
import type { LogRecord } from '../../../persistence/log/log-record.ts';
import type { OpaqueCommand } from '../../../persistence/repair/opaque-command.ts';
import type { DirectoryExamination } from './wal-directory.ts';
import { entriesOf, locationText, printable } from './wal-text.ts';

/** Returns JSON lines: a summary of the log store, then one line per segment, then one per snapshot. */
export function examinationJson(
  examination: DirectoryExamination,
  directory: string,
  lockHolderPid: number | null,
): string[] {
  const { identity, replay, findings, tornTail, later, segments, snapshots } = examination;
  const store = {
    kind: 'store',
    directory,
    inUseBy: lockHolderPid,
    isSound: findings.length === 0,
    identity,
    hardState: replay?.hardState ?? null,
    entries: entriesOf(examination),
    snapshot: replay?.snapshot ?? null,
    tornTail,
    findings: findings.map(withMessage),
    harmless: examination.harmless.map(withMessage),
    beyondDamage: later,
  };
  return [
    store,
    ...segments.map((info) => ({ kind: 'segment', ...info })),
    ...snapshots.map((info) => ({ kind: 'snapshot', ...info })),
  ].map((value) => JSON.stringify(value));
}

/** The JSON for a store that is too corrupt to examine. */
export const unreadableJson = (finding: Corruption): string =>
  JSON.stringify({ kind: 'store', isSound: false, findings: [withMessage(finding)] });

const withMessage = (finding: Corruption): Corruption & { readonly message: string } => ({
  ...finding,
  message: problemText(finding.problem, locationText(finding), finding.what),
});

export function recordJson(
  record: LogRecord<OpaqueCommand>,
  { segment, offset, number }: RecordLocation,
  isBeyondCorruption: boolean,
): string {
  const location = { segment, offset, number, isBeyondDamage: isBeyondCorruption };
  return JSON.stringify({ kind: 'record', ...location, record }, (_, value: unknown) =>
    value instanceof Uint8Array ? printable(value) : value,
  );
}
