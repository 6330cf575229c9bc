/** Checks the g-set and broadcast workloads, both of which behave as a grow-only set. */

import type { Json } from '../../../machine/json.ts';
import {
  checkGrowOnlySet,
  findSetDisorder,
  MalformedHistory,
  type SetAdd,
  type SetDisorder,
  type SetFindings,
  type SetRead,
} from '../checker/index.ts';
import { callsOf, type SuccessfulCall, successfulCalls } from './calls-of.ts';
import {
  describeClient,
  describeFindings,
  nodesOf,
  showMs,
  truncate,
  unresponsiveNodes,
} from './describe-calls.ts';
import { textOf } from './value-text.ts';
import type { CheckContext, ClientEvent, WorkloadResult } from './workload-definition.ts';

/** A workload's terminology: the `f` of its add operation, and its noun for an element. */
export interface SetTerms {
  readonly add: string;
  /** The noun used in messages, such as "element". */
  readonly noun: string;
  /** The key in `figures` for the number of attempted adds. */
  readonly attemptedKey: string;
}

interface Reason {
  readonly verdict: 'invalid' | 'unknown';
  readonly text: string;
}

export function checkSetWorkload(
  events: readonly ClientEvent[],
  context: CheckContext,
  terms: SetTerms,
): WorkloadResult {
  const calls = callsOf(events, context.lineOf);
  const adds: readonly SetAdd[] = calls
    .filter(({ f }) => f === terms.add)
    .map((call) => ({ ...call, element: textOf(call.input) }));
  const reads: readonly SetRead[] = successfulCalls(calls, 'read').map((call) => ({
    ...call,
    elements: elementsIn(call).map(textOf),
  }));
  const findings = checkGrowOnlySet({ adds, reads });
  const isLinearizable = context.consistencyModels.includes('linearizable');
  const violation = isLinearizable ? findSetDisorder({ adds, reads }) : null;
  const reasons: readonly Reason[] = [
    ...describeAnomalies(findings, context, terms).map(
      (text) => ({ verdict: 'invalid', text }) as const,
    ),
    ...(violation === null
      ? []
      : [{ verdict: 'invalid', text: describeViolation(violation, context, terms) } as const]),
    ...inconclusiveReasons(findings, unresponsiveNodes(calls, context), {
      context,
      terms,
      isLinearizable,
    }),
  ];
  const verdicts = reasons.map(({ verdict }) => verdict);
  return {
    verdict: verdicts.includes('invalid') ? 'invalid' : (verdicts[0] ?? 'valid'),
    reasons: reasons.map(({ text }) => text),
    figures: statisticsOf(findings, terms),
  };
}

/** Returns the sentence printed after "VALID:", which states what was verified about the set. */
export function setClaim(
  { consistencyModels }: Pick<CheckContext, 'consistencyModels'>,
  noun: string,
): string {
  const inTheEnd = `every acknowledged ${noun} is in every final read`;
  return consistencyModels.includes('linearizable')
    ? `${inTheEnd}, and the history is linearizable`
    : inTheEnd;
}

/** Returns the elements in a read result. Null counts as empty, because Go encodes nil slices as null. */
function elementsIn({ result, completed }: SuccessfulCall): readonly Json[] {
  if (Array.isArray(result)) return result;
  if (result === null) return [];
  throw new MalformedHistory(
    completed.line,
    `a read must return a list, not ${truncate(textOf(result))}`,
  );
}

function describeAnomalies(
  findings: SetFindings,
  context: CheckContext,
  terms: SetTerms,
): string[] {
  const { lost, unexpected, duplicated } = findings;
  const { noun } = terms;
  const describeAdds = (adds: readonly SetAdd[]): string =>
    adds.map((add) => `${outcomePhrases[add.outcome]} ${describeClient(add, context)}`).join(', ');
  return [
    ...describeFindings(
      lost,
      ({ element, adds, missingIn, presentIn, firstSeen }) => {
        const had =
          presentIn.length === 0
            ? 'no final read has it'
            : `it is in the final reads of ${nodesOf(presentIn, context)}`;
        const isKnownByReads = adds.every(({ outcome }) => outcome !== 'ok');
        const seen =
          isKnownByReads && firstSeen !== null
            ? `; read by ${describeClient(firstSeen, context)}`
            : '';
        return `Lost: ${noun} ${truncate(element)}, ${describeAdds(adds)}${seen}. It is missing in the final reads of ${nodesOf(missingIn, context)}; ${had}.`;
      },
      `${noun}s lost`,
    ),
    ...describeFindings(
      unexpected,
      ({ element, why, adds, read }) =>
        `Unexpected: ${noun} ${truncate(element)} in the read of ${describeClient(read, context)}: ${
          why === 'never-added'
            ? 'it was never added'
            : why === 'failed'
              ? `it was definitely ${describeAdds(adds)}`
              : `it was added only later, ${describeAdds(adds)}`
        }.`,
      `unexpected ${noun}s`,
    ),
    ...describeFindings(
      duplicated,
      ({ element, times, read }) =>
        `Duplicated: ${noun} ${truncate(element)} appears ${times} times in the read of ${describeClient(read, context)}.`,
      `${noun}s that appear more than once in a read`,
    ),
  ];
}

const outcomePhrases: { readonly [O in SetAdd['outcome']]: string } = {
  ok: 'acknowledged to',
  fail: 'rejected for',
  info: 'with an unknown outcome for',
  open: 'still pending for',
};

function describeViolation(
  violation: SetDisorder,
  context: CheckContext,
  { noun }: SetTerms,
): string {
  const clientOf = (call: SetAdd | SetRead): string => describeClient(call, context);
  switch (violation.kind) {
    case 'stale': {
      const { add, read } = violation;
      return `Not linearizable: ${noun} ${truncate(add.element)} was acknowledged to ${clientOf(add)} before ${clientOf(read)} began to read, and that read did not find it.`;
    }
    case 'back': {
      const { reads, element } = violation;
      return `Not linearizable: ${clientOf(reads[0])} read ${noun} ${truncate(element)} before ${clientOf(reads[1])} began to read, and that read did not find it.`;
    }
    case 'apart': {
      const { reads, elements } = violation;
      return `Not linearizable: ${clientOf(reads[0])} read ${noun} ${truncate(elements[0])} and not ${truncate(elements[1])}, ${clientOf(reads[1])} ${truncate(elements[1])} and not ${truncate(elements[0])}.`;
    }
    case 'overtaken': {
      const { adds, read } = violation;
      return `Not linearizable: ${noun} ${truncate(adds[0].element)} was acknowledged to ${clientOf(adds[0])} before ${clientOf(adds[1])} began to add ${truncate(adds[1].element)}; and ${clientOf(read)} read the second without the first.`;
    }
    case 'early': {
      const { add, read } = violation;
      return `Not linearizable: ${clientOf(read)} read ${noun} ${truncate(add.element)} before ${clientOf(add)} began to add it.`;
    }
  }
}

interface ReasonContext {
  readonly context: CheckContext;
  readonly terms: SetTerms;
  readonly isLinearizable: boolean;
}

/**
 * Returns the reasons, if any, why the verdict must be `unknown` even without anomalies, such as missing final reads.
 */
function inconclusiveReasons(
  { finalReads, disputed, attempted }: SetFindings,
  silent: readonly string[],
  { context, terms: { noun }, isLinearizable }: ReasonContext,
): Reason[] {
  const texts: string[] = [];
  // A linearizable set needs no final read, because each read must include all earlier adds.
  if (finalReads === 0 && attempted > 0 && !isLinearizable) {
    texts.push('No final read succeeded, so lost elements cannot be detected.');
  }
  if (finalReads > 0 && silent.length > 0) {
    texts.push(
      `No final read was answered by ${silent.join(', ')}: losses there cannot be detected.`,
    );
  }
  texts.push(
    ...describeFindings(
      disputed,
      ({ element, missingIn, presentIn }) =>
        `Disagreement: ${noun} ${truncate(element)}, whose add has an unknown outcome, is in the final reads of ${nodesOf(presentIn, context)} and not in those of ${nodesOf(missingIn, context)}.`,
      `${noun}s on which final reads disagree`,
    ),
  );
  return texts.map((text) => ({ verdict: 'unknown', text }));
}

function statisticsOf(
  findings: SetFindings,
  { attemptedKey }: SetTerms,
): WorkloadResult['figures'] {
  const { attempted, acknowledged, lost, stale, neverRead, unexpected, duplicated } = findings;
  const { visibleAfterMs: latencies, finalReads } = findings;
  const at = (share: number): string =>
    showMs(latencies[Math.max(0, Math.ceil(share * latencies.length) - 1)] ?? 0);
  return {
    [attemptedKey]: attempted,
    acknowledged,
    lost: lost.length,
    unexpected: unexpected.length,
    duplicated: duplicated.length,
    'never read afterwards': neverRead.length,
    'missing in a read for a while': stale.length,
    ...(latencies.length === 0
      ? {}
      : {
          'until visible to every read': `median ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)}`,
        }),
    'final reads answered': finalReads,
  };
}
