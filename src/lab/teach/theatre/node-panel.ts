/** Renders the side panel with the selected node's state and action buttons. */

import { membershipCommand, nextCommand, unusedRequestName } from './commands.ts';
import { button, type Child, html, replace } from './dom.ts';
import { describeTimer, roleNames } from './labels.ts';
import type { NodeViewModel, ViewModel } from './view-model.ts';

export type Act = (...lines: readonly string[]) => void;

export function renderNodePanel(
  root: HTMLElement,
  viewModel: ViewModel,
  selected: string | null,
  select: (id: string) => void,
  act: Act,
): void {
  const node = viewModel.nodes.find(({ id }) => id === selected);
  const choice = html(
    'div',
    { class: 'choice', role: 'group', 'aria-label': 'Select a node' },
    viewModel.nodes.map(({ id }) =>
      button(id, () => select(id), {
        'aria-pressed': String(id === selected),
        'data-key': `choose ${id}`,
      }),
    ),
  );
  if (node === undefined) {
    replace(
      root,
      choice,
      html('p', { class: 'soft' }, 'Select a node here or in the cluster view.'),
    );
    return;
  }
  replace(
    root,
    choice,
    html('h3', {}, `${node.id}: ${roleNames[node.role]} in term ${node.term}`),
    node.role === 'down' ? downActions(node, act) : runningActions(node, viewModel, act),
    linkActions(node, viewModel, act),
    html('p', { class: 'account' }, node.explanation.join('\n')),
    stateTable(node),
  );
}

function group(name: string, ...children: readonly Child[]): Child {
  return html('fieldset', {}, html('legend', {}, name), ...children);
}

function downActions({ id }: NodeViewModel, act: Act): Child {
  const restart = () => act(`restart ${id}`);
  return group(
    'The node is down',
    button('Restart', restart, { class: 'first', 'data-key': 'restart' }),
  );
}

function runningActions(node: NodeViewModel, viewModel: ViewModel, act: Act): Child {
  const { id, role, disk } = node;
  const commandButton = (label: string, line: string, attributes = {}) =>
    button(label, () => act(line), { 'data-key': label, title: line, ...attributes });
  const waiting = [
    disk.pendingWrites > 0 ? commandButton('Finish a write', `sync ${id} 1`) : null,
    disk.pendingWrites > 1 ? commandButton('Finish all writes', `sync ${id}`) : null,
    disk.pendingSnapshots > 0 ? commandButton('Save the snapshot', `save ${id}`) : null,
    disk.pendingChunkReads > 0 ? commandButton('Read the chunk', `load ${id}`) : null,
  ];
  return [
    group(
      'Time and faults',
      commandButton('Tick', `tick ${id}`),
      role === 'leader'
        ? commandButton('Tick until heartbeat', `heartbeat ${id}`)
        : commandButton('Tick until timeout', `timeout ${id}`, { disabled: role === 'halted' }),
      commandButton('Crash', `crash ${id}`),
      commandButton('Isolate', `isolate ${id}`),
    ),
    role === 'halted' ? null : clientForms(node, viewModel, act),
    group('Disk', diskChoice(node, act), ...waiting),
  ];
}

function diskChoice({ id, disk }: NodeViewModel, act: Act): Child {
  const choice = html('select', { 'aria-label': `disk of ${id}`, 'data-key': 'disk' });
  for (const [mode, text] of [
    ['instant', 'instant writes'],
    ['slow', 'slow writes'],
    ['failing', 'failing'],
    ['slowSnapshots', 'slow snapshots'],
  ] as const) {
    choice.append(html('option', { value: mode, selected: mode === disk.mode }, text));
  }
  choice.addEventListener('change', () => act(`disk ${id} ${choice.value}`));
  return choice;
}

function clientForms(node: NodeViewModel, viewModel: ViewModel, act: Act): Child {
  const { id } = node;
  const command = html('input', {
    'aria-label': 'Command to propose',
    value: nextCommand(viewModel),
    size: 6,
    maxlength: 24,
    'data-key': 'command',
  });
  const propose = html(
    'form',
    { class: 'inline' },
    command,
    html('button', { 'data-key': 'propose' }, 'Propose'),
  );
  propose.addEventListener('submit', (event) => {
    event.preventDefault();
    // Replace whitespace and `=`, which are syntax in the scenario language, to make the input a single token.
    const word = command.value.trim().replaceAll(/[\s=]+/g, '-');
    command.value = command.defaultValue;
    if (word !== '') act(`propose ${id} ${unusedRequestName(viewModel, word)}`);
  });
  const read = (how: string) => act(`read ${id} ${unusedRequestName(viewModel, 'r')}${how}`);
  return [
    group(
      'Client requests',
      propose,
      button('Read', () => read(''), { 'data-key': 'read', title: 'linearizable, by read index' }),
      button('Read by lease', () => read(' lease'), {
        'data-key': 'lease',
        title: "served from the leader's lease if leases are enabled, otherwise by read index",
      }),
    ),
    group('Administration', transferForm(node, viewModel, act), changeForm(node, viewModel, act)),
  ];
}

function transferForm({ id }: NodeViewModel, { nodes }: ViewModel, act: Act): Child {
  const others = nodes.filter((node) => node.id !== id);
  const target = html('select', { 'aria-label': 'Transfer leadership to', 'data-key': 'target' });
  for (const name of ['best', ...others.map((node) => node.id)]) {
    target.append(html('option', { value: name }, name === 'best' ? 'the best successor' : name));
  }
  const transferButton = button('Transfer to', () => act(`transfer ${id} to ${target.value}`), {
    'data-key': 'transfer',
  });
  return html('span', { class: 'inline' }, transferButton, target);
}

function changeForm(node: NodeViewModel, { nodes }: ViewModel, act: Act): Child {
  const voters: readonly string[] = node.membership.voters;
  const learners: readonly string[] = node.membership.learners;
  const rows = nodes.map(({ id }) => {
    const box = html('select', { 'aria-label': `new role of ${id}`, 'data-key': `member ${id}` });
    const currentRole = voters.includes(id) ? 'voter' : learners.includes(id) ? 'learner' : 'out';
    for (const kind of ['voter', 'learner', 'out']) {
      box.append(html('option', { value: kind, selected: kind === currentRole }, kind));
    }
    return { id, box };
  });
  const change = button('Change membership', () => {
    const nodesWithRole = (kind: string) =>
      rows.filter(({ box }) => box.value === kind).map(({ id }) => id);
    if (nodesWithRole('voter').length > 0)
      act(membershipCommand(node.id, nodesWithRole('voter'), nodesWithRole('learner')));
  });
  return html(
    'details',
    {},
    html('summary', { 'data-key': 'members' }, 'Change membership'),
    html(
      'div',
      { class: 'members' },
      rows.map(({ id, box }) => html('label', {}, html('b', {}, id), box)),
    ),
    change,
  );
}

function linkActions({ id }: NodeViewModel, { nodes, cuts }: ViewModel, act: Act): Child {
  const others = nodes.filter((node) => node.id !== id);
  if (others.length === 0) return null;
  return group(
    'Links to',
    others.map((other) => {
      const isCut = cuts.includes(`${id}>${other.id}`) || cuts.includes(`${other.id}>${id}`);
      return button(other.id, () => act(`${isCut ? 'heal' : 'cut'} ${id} ${other.id}`), {
        class: isCut ? 'cut' : '',
        'aria-pressed': String(!isCut),
        'data-key': `link ${other.id}`,
        title: isCut ? 'the link is cut; click to heal it' : 'the link is up; click to cut it',
      });
    }),
  );
}

function stateTable(node: NodeViewModel): Child {
  const { membership, commands, log, snapshotIndex, commitIndex, peers, disk } = node;
  const { voters, outgoing, learners } = membership;
  const members =
    (outgoing.length > 0
      ? `${outgoing.join(' ')} → ${voters.join(' ')} (joint)`
      : voters.join(' ')) + (learners.length > 0 ? `, learners ${learners.join(' ')}` : '');
  const rows: [string, string][] = [
    ['vote', node.vote ?? 'nobody'],
    ['leader', node.leader ?? 'none known'],
    ['timer', describeTimer(node)],
    ['log', `last index ${log.at(-1)?.index ?? snapshotIndex}, commit index ${commitIndex}`],
    ['voters', members],
    ['applied', commands.join(' ') || 'nothing'],
    [
      'disk',
      `${disk.mode}, ${disk.pendingWrites === 1 ? '1 write pending' : `${disk.pendingWrites || 'no'} writes pending`}`,
    ],
    ...peers.map(({ peer, mode, matchIndex, nextIndex }): [string, string] => [
      `progress of ${peer}`,
      `${mode}, match ${matchIndex}, next ${nextIndex}`,
    ]),
  ];
  return html(
    'dl',
    { class: 'facts' },
    rows.map(([name, value]) => [html('dt', {}, name), html('dd', {}, value)]),
  );
}
