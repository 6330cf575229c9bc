/** The plots of throughput, availability, and messages per operation. */

import { BinsPlot } from '../../../../../observe/pages/browser/plots/bins-plot.ts';
import type { Span } from '../../../../../observe/pages/timeline.ts';
import { type Bins, binRange } from '../../report/bins.ts';
import type { ReportData } from '../../report/data.ts';

/** Completed operations per second. */
export function ratePlot({ bins, faults }: ReportData): BinsPlot {
  const perSecond = (counts: readonly number[]): number[] =>
    counts.map((count, at) => {
      const { fromMs, toMs } = binRange(bins, at);
      return (count * 1000) / (toMs - fromMs);
    });
  return new BinsPlot({
    heightPx: 170,
    intervals: binRanges(bins),
    faults,
    curves: [
      { name: 'info', colour: 'info', values: perSecond(bins.info) },
      { name: 'fail', colour: 'fail', values: perSecond(bins.fail) },
      ...(bins.no.some((count) => count > 0)
        ? [{ name: 'negative reply', colour: 'ok', isDashed: true, values: perSecond(bins.no) }]
        : []),
      { name: 'ok', colour: 'ok', values: perSecond(bins.ok) },
    ],
    label: (value) => `${Number(value.toPrecision(3))}/s`,
  });
}

/** Plots availability: of the operations invoked in each interval, the fraction that the cluster served. */
export function availabilityPlot({ bins, faults }: ReportData): BinsPlot {
  const { attainable, conceivable, invoked } = bins;
  const areas =
    attainable === null || conceivable === null
      ? []
      : [
          // The first area shows the requests that the cluster could certainly have served despite the faults. The
          // second area adds those that it might have been able to serve.
          {
            colour: 'missed',
            low: perInvocation(zeros(bins), bins),
            high: perInvocation(attainable, bins),
          },
          {
            colour: 'missed',
            low: perInvocation(zeros(bins), bins),
            high: perInvocation(conceivable, bins),
          },
        ];
  return new BinsPlot({
    heightPx: 170,
    intervals: binRanges(bins),
    faults,
    curves: [{ name: 'served', colour: 'accent', values: perInvocation(bins.answered, bins) }],
    areas,
    max: 1,
    label: (value) => `${Number((100 * value).toFixed(1))} %`,
    extraTooltipLines: (at) => {
      const lines = [`of ${invoked[at] ?? 0} invoked`];
      if (attainable !== null && conceivable !== null) {
        const [sure, perhaps] = [attainable[at] ?? 0, conceivable[at] ?? 0];
        const more = perhaps > sure ? `, possibly ${perhaps}` : '';
        lines.push(`servable: ${sure}${more}`);
      }
      return lines;
    },
  });
}

export function messagesPlot({ bins, faults }: ReportData): BinsPlot {
  const sent = bins.sent ?? [];
  return new BinsPlot({
    heightPx: 150,
    intervals: binRanges(bins),
    faults,
    curves: [
      { name: 'messages per operation', colour: 'accent', values: perInvocation(sent, bins) },
    ],
    label: (value) => String(Number(value.toPrecision(3))),
    extraTooltipLines: (at) => [`${sent[at] ?? 0} messages, ${bins.invoked[at] ?? 0} operations`],
  });
}

/** Divides counts by the number of invoked operations; null where that is 0. */
function perInvocation(counts: readonly number[], { invoked }: Bins): (number | null)[] {
  return counts.map((count, at) => {
    const all = invoked[at] ?? 0;
    return all === 0 ? null : count / all;
  });
}

function zeros({ invoked }: Bins): number[] {
  return invoked.map(() => 0);
}

function binRanges(bins: Bins): Span[] {
  return bins.ok.map((_, at) => binRange(bins, at));
}
