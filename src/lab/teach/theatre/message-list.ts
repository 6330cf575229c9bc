/** Renders the in-flight messages and client requests as lists, a text alternative to the cluster view. */

import { termStyle } from '../../../observe/pages/timeline.ts';
import { longOutcome } from './captions.ts';
import { messageCommand } from './commands.ts';
import { button, type Child, html, replace } from './dom.ts';
import type { Act } from './node-panel.ts';
import type { RequestViewModel, ViewModel } from './view-model.ts';

/** The maximum number of in-flight messages to list. Any further messages are shown only as a count. */
const maxShownItems = 60;

export function renderMessageList(root: HTMLElement, viewModel: ViewModel, act: Act): void {
  const { messages, requests } = viewModel;
  const more = messages.length - maxShownItems;
  replace(
    root,
    html('h3', {}, messages.length === 0 ? 'No messages in flight' : 'In flight, oldest first'),
    html(
      'ul',
      { class: 'messages' },
      messages.slice(0, maxShownItems).map((message) => {
        const { number, kind, from, to, fields, term, isHeld } = message;
        const actionButton = (label: string, verb: 'deliver' | 'drop' | 'duplicate') =>
          button(label, () => act(messageCommand(verb, message, messages)), {
            'data-key': `${verb} ${number}`,
            'aria-label': `${verb} ${kind} from ${from} to ${to}`,
          });
        return html(
          'li',
          { style: termStyle(term) },
          html('b', {}, `${from} → ${to} ${kind}`),
          html('code', {}, isHeld ? `${fields} (held)` : fields),
          html(
            'span',
            { class: 'buttons' },
            actionButton('Deliver', 'deliver'),
            actionButton('Duplicate', 'duplicate'),
            actionButton('Drop', 'drop'),
          ),
        );
      }),
    ),
    more > 0 ? html('p', { class: 'soft' }, `and ${more} more`) : null,
    requestList(requests),
  );
}

function requestList(requests: readonly RequestViewModel[]): Child {
  if (requests.length === 0) return null;
  return [
    html('h3', {}, 'Client requests'),
    html(
      'dl',
      { class: 'facts' },
      requests
        .slice(-maxShownItems)
        .map(({ name, outcome }) => [html('dt', {}, name), html('dd', {}, longOutcome(outcome))]),
    ),
  ];
}
