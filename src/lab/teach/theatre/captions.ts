/** Renders the captions at the edges of the cluster view: recent client requests and the cluster membership. */

import { html, replace } from './dom.ts';
import type { RequestViewModel, ViewModel } from './view-model.ts';

/** The number of recent client requests that the caption shows. The side panel lists more. */
const maxShownRequests = 6;

export function renderRequests(root: HTMLElement, { requests }: ViewModel): void {
  replace(
    root,
    requests.slice(-maxShownRequests).map(({ name, outcome }) => {
      const { kind, text } = shortOutcome(outcome);
      return html(
        'li',
        { class: kind, 'data-tip': `the request ${name}: ${longOutcome(outcome)}` },
        [html('b', {}, name), ` ${text}`],
      );
    }),
  );
}

function shortOutcome(outcome: RequestViewModel['outcome']): { kind: string; text: string } {
  switch (outcome.kind) {
    case 'undecided':
      return { kind: 'open', text: 'pending' };
    case 'refused':
      return { kind: 'refused', text: '✗ refused' };
    case 'ready':
      return { kind: 'done', text: `✓ read at ${outcome.index}` };
    case 'applied':
      return { kind: 'done', text: `✓ at ${outcome.index}` };
    case 'transferred':
      return { kind: 'done', text: '✓' };
  }
}

export function longOutcome(outcome: RequestViewModel['outcome']): string {
  switch (outcome.kind) {
    case 'undecided':
      return 'pending';
    case 'applied':
      return `took effect at index ${outcome.index}`;
    case 'ready':
      return `may be served once index ${outcome.index} is applied`;
    case 'transferred':
      return 'leadership was transferred';
    case 'refused': {
      const { kind, definite } = outcome.refusal;
      return `refused (${kind}): ${definite ? 'it did not take effect' : 'it may still take effect'}`;
    }
  }
}

/** Shows the membership as seen by the highest-term leader. Shows nothing if all nodes are ordinary voters. */
export function renderMembers(root: HTMLElement, { nodes }: ViewModel): void {
  const leader = nodes.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term)[0];
  root.textContent = leader === undefined ? '' : membersOf(leader.membership, nodes.length);
}

function membersOf(
  { voters, outgoing, learners }: ViewModel['nodes'][number]['membership'],
  count: number,
): string {
  const learnersText = learners.length === 0 ? '' : `; learners ${learners.join(' ')}`;
  if (outgoing.length > 0) {
    return `joint: a majority of ${outgoing.join(' ')} and of ${voters.join(' ')}${learnersText}`;
  }
  return voters.length === count ? '' : `voters ${voters.join(' ')}${learnersText}`;
}
