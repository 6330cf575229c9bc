/** The results of `make museum`, stored in record.json. */

import { readFileSync, writeFileSync } from 'node:fs';
import { repositoryFile } from '../../support/process.ts';
import type { Detection } from './detector.ts';

/** The result of one detector on one bug: the detection, or the number of seeds that missed it. */
export type Finding = Detection | { readonly missedIn: number | null };

/** Findings by bug number, then by detector name. */
export interface Findings {
  readonly [number: string]: { readonly [detector: string]: Finding };
}

const file = repositoryFile('test/search/museum/record.json');

export function isCaught(finding: Finding | undefined): finding is Detection {
  return finding !== undefined && 'by' in finding;
}

export function readRecord(): Findings {
  return JSON.parse(readFileSync(file, 'utf8'));
}

export function writeRecord(findings: Findings): void {
  writeFileSync(file, `${JSON.stringify(findings, null, 2)}\n`);
}

/** The number of seeds that ran for a finding. */
export function seedsOf(finding: Finding | undefined): number {
  if (finding === undefined) return 0;
  return ('by' in finding ? finding.seeds : finding.missedIn) ?? 0;
}
