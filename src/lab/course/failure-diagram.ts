/**
 * A failure as a space-time diagram. Its axis counts the steps of the story, because a second may
 * pass between two messages, and no time at all between the next ten.
 */

import { type TraceEvent, traceFormat, traceVersion } from '../../observe/trace/format.ts';
import { renderDiagram } from '../pages/diagram.ts';
import { describe } from './failure-text.ts';
import type { Message } from './program.ts';
import type { Failure, Happening, Stage } from './stage.ts';

/** The page as HTML. */
export function failureDiagram(stage: Stage, { story, mistake, situation }: Failure): string {
  const { rule, expected, came } = mistake;
  const events = [...story.flatMap(eventsOf), ...rolesOf(story)];
  const timeMs = story.length + 1;
  events.push({ timeMs, kind: 'broken', rule: rule.name, node: null, detail: came });
  return renderDiagram({
    title: `Stage ${stage.number}: ${stage.title}`,
    header: {
      format: traceFormat,
      version: traceVersion,
      source: 'bench',
      level: 'roles',
      nodes: lanesOf(story),
      startedAtMs: null,
      about: {},
    },
    events: events.sort((a, b) => a.timeMs - b.timeMs),
    links: [],
    story: {
      facts: [
        ['Rule', rule.text],
        ['Situation', situation],
        ['Expected', expected],
        ['Came', came],
        ['Harm', rule.harm],
      ],
      steps: story.map(describe),
    },
  });
}

/** All clients share a lane, which leaves room for the names of arrows. */
const laneOf = (name: string): string => (/^c\d+$/.test(name) ? 'clients' : name);

/** Clients, nodes, disk. */
function lanesOf(story: readonly Happening[]): string[] {
  const names = story.flatMap((it) => {
    if (it.kind === 'remark') return [];
    return it.kind === 'message' ? [it.message.src, it.message.dest] : [it.node];
  });
  const lanes = [...new Set(names.map(laneOf))].sort();
  return lanes.sort((a, b) => Number(a === 'disk') - Number(b === 'disk'));
}

function eventsOf(happening: Happening, at: number, story: readonly Happening[]): TraceEvent[] {
  const timeMs = at + 1;
  switch (happening.kind) {
    case 'message': {
      const { message, arrivesMs } = happening;
      const [from, to] = [laneOf(message.src), laneOf(message.dest)];
      const next = story.findIndex(({ atMs }, later) => later > at && atMs >= (arrivesMs ?? 0));
      const endMs = (next < 0 ? story.length : next) + 0.95;
      return [
        { timeMs, kind: 'send', id: at, from, to, body: message.body },
        { timeMs: endMs, kind: arrivesMs === null ? 'lose' : 'receive', id: at },
      ];
    }
    case 'crash':
      return [{ timeMs, kind: 'crash', node: happening.node }];
    case 'restart':
      return [
        { timeMs, kind: 'fault', fault: 'kill', phase: 'end', nodes: [happening.node], text: '' },
      ];
    case 'remark':
      return [
        { timeMs, kind: 'fault', fault: '', phase: 'moment', nodes: [], text: happening.text },
      ];
  }
}

/** The grader cannot see into a node, so its role and term are those that its messages show. */
function rolesOf(story: readonly Happening[]): TraceEvent[] {
  const terms = new Map<string, number>();
  return story.flatMap((happening, at) => {
    if (happening.kind === 'crash') terms.delete(happening.node);
    if (happening.kind !== 'message') return [];
    const { src: node, body } = happening.message;
    const { term } = body;
    if (typeof term !== 'number' || body.type === 'PreVote') return [];
    const role = roleOf(body, terms.get(node) !== term);
    terms.set(node, term);
    if (role === null) return [];
    const reason = `as its ${body.type} shows`;
    return [{ timeMs: at + 1, kind: 'role', node, role, term, leader: null, reason }];
  });
}

function roleOf(body: Message['body'], isNewTerm: boolean): string | null {
  if (body.type === 'RequestVote') return 'candidate';
  if (body.type === 'AppendEntries' || body.type === 'InstallSnapshot') return 'leader';
  return isNewTerm || body['success'] === true ? 'follower' : null;
}
