/** A failure as a space-time diagram. */

import { type TraceEvent, traceFormat, traceVersion } from '../../observe/trace/format.ts';
import { renderDiagram } from '../pages/diagram.ts';
import type { Failure, Happening, Stage } from './stage.ts';

/** The page as HTML. */
export function failureDiagram(stage: Stage, { story, mistake, situation }: Failure): string {
  const { rule, expected, came } = mistake;
  const events = story.flatMap(eventsOf).sort((a, b) => a.timeMs - b.timeMs);
  const timeMs = events.at(-1)?.timeMs ?? 0;
  events.push({ timeMs, kind: 'broken', rule: rule.name, node: null, detail: came });
  const names = story.flatMap((it) =>
    it.kind === 'message' ? [it.message.src, it.message.dest] : [],
  );
  return renderDiagram({
    title: `Stage ${stage.number}: ${rule.text}`,
    header: {
      format: traceFormat,
      version: traceVersion,
      source: 'scenario',
      level: 'roles',
      nodes: [...new Set(names)].sort(),
      startedAtMs: null,
      about: { situation, expected, came },
    },
    events,
    links: [],
  });
}

function eventsOf(happening: Happening, id: number): TraceEvent[] {
  const timeMs = happening.atMs;
  if (happening.kind !== 'message') return [];
  const { src, dest, body } = happening.message;
  return [
    { timeMs, kind: 'send', id, from: src, to: dest, body },
    happening.arrivesMs === null
      ? { timeMs, kind: 'lose', id }
      : { timeMs: happening.arrivesMs, kind: 'receive', id },
  ];
}
