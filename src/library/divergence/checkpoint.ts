/**
 * The rule by which nodes settle a disagreement.
 *
 * The leader opens a *checkpoint* with a log entry. Each voter then logs a report on its machine as of that entry. The
 * *reference* is the report that most others agree with. In a tie it is the earliest, which is normally that of the
 * leader, whose results the clients have received. A node whose own report is refuted by the reference must not serve.
 *
 * The reference depends only on the log, so all nodes find the same one, also in a replay. It never refutes itself, so
 * the node that has logged it keeps running.
 */

/** A null report stands for one that the node could not compute. */
export interface Checkpoint<Report> {
  /** The index of the entry that opened it. */
  readonly index: number;
  readonly voters: readonly string[];
  /** In log order. */
  readonly reports: readonly (readonly [node: string, report: Report | null])[];
  /** What this node has computed. After a restart, it may differ from what the node has logged. */
  readonly own: Report | null;
}

/** How to compare one kind of report. */
export interface Evidence<Report> {
  /** What the reports describe, for messages. */
  readonly subject: string;
  agree(a: Report, b: Report): boolean;
  /** @param reference the reference, and all other reports that agree with it */
  refutes(reference: readonly Report[], report: Report, voterCount: number): boolean;
  /** Whether a difference is worth a warning, even if it proves nothing. */
  differ(a: Report, b: Report): boolean;
  hashOf(report: Report): string;
}

export function withReport<Report>(
  checkpoint: Checkpoint<Report>,
  node: string,
  report: Report | null,
): Checkpoint<Report> {
  const others = checkpoint.reports.filter(([other]) => other !== node);
  return { ...checkpoint, reports: [...others, [node, report]] };
}

export function awaits({ voters, reports }: Checkpoint<unknown>, node: string): boolean {
  return voters.includes(node) && !reports.some(([other]) => other === node);
}

export function isComplete({ voters, reports }: Checkpoint<unknown>): boolean {
  return reports.length === voters.length;
}

/** Returns the reference, and all other reports that agree with it. */
export function referenceOf<Report>(
  { reports }: Checkpoint<Report>,
  evidence: Pick<Evidence<Report>, 'agree'>,
): Report[] {
  const known = reports.flatMap(([, report]) => (report === null ? [] : [report]));
  let reference: Report[] = [];
  for (const report of known) {
    const group = [
      report,
      ...known.filter((other) => other !== report && evidence.agree(report, other)),
    ];
    if (group.length > reference.length) reference = group;
  }
  return reference;
}

/** Whether further reports cannot change the reference. */
export function isSettled<Report>(
  checkpoint: Checkpoint<Report>,
  evidence: Evidence<Report>,
): boolean {
  const { length } = referenceOf(checkpoint, evidence);
  return isComplete(checkpoint) || 2 * length > checkpoint.voters.length;
}

export function isRefuted<Report>(
  checkpoint: Checkpoint<Report>,
  evidence: Evidence<Report>,
  report: Report | null,
): boolean {
  const reference = referenceOf(checkpoint, evidence);
  if (report === null || reference.length === 0) return false;
  return evidence.refutes(reference, report, checkpoint.voters.length);
}
