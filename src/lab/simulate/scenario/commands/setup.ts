/** Commands that create a cluster. */

import { checkSettings, type Settings } from '../../../../raft/index.ts';
import { type Commands, takeNode, takeNodes } from '../command.ts';
import { parseEntries } from '../notation.ts';
import { ensure, ScriptError } from '../script-error.ts';
import { checkCountLimit, NamedWords, parseCount } from '../words.ts';
import { scenarioSettings } from '../world.ts';

function parseValue(name: string, value: string): unknown {
  if (value === 'true' || value === 'false') return value === 'true';
  const [min, max] = value.split('..');
  if (max === undefined) return parseCount(value, name);
  const range = { min: parseCount(min ?? '', name), max: parseCount(max, name) };
  checkCountLimit(range.max, name);
  return range;
}

/** Parses Raft settings such as `priority=3`, `electionTimeoutTicks=10..20` and `leaseReads=true`. */
function parseSettings(words: readonly string[], base: Settings): Settings {
  const settings: { [name: string]: unknown } = { ...base };
  const known = [...Object.keys(scenarioSettings), 'preVote', 'checkQuorum'];
  for (const word of words) {
    const [name = '', value = ''] = word.split('=');
    ensure(known.includes(name), `unknown setting "${name}"; known: seed ${known.join(' ')}`);
    settings[name] = parseValue(name, value);
  }
  const checked: Settings = { ...base, ...settings };
  try {
    checkSettings(checked);
  } catch (error) {
    throw new ScriptError(error instanceof Error ? error.message : String(error), { cause: error });
  }
  return checked;
}

/** Parses `n1 n2 learners n3 outside n4` into voters, learners and non-members. */
function parseGroups(words: readonly string[]) {
  const groups = { voters: [] as string[], learners: [] as string[], outside: [] as string[] };
  let group = groups.voters;
  for (const word of words) {
    if (word === 'learners') group = groups.learners;
    else if (word === 'outside') group = groups.outside;
    else group.push(word);
  }
  return groups;
}

export const setup: Commands = {
  cluster: {
    usage: 'cluster NODE... [learners NODE...] [outside NODE...] [seed=N] [SETTING=VALUE...]',
    description:
      'Creates a new cluster with these voters, learners and non-members. Their disks ' +
      'are empty, and in `instant` mode.',
    run({ world }, words) {
      const all = words.rest();
      const groups = parseGroups(all.filter((word) => !word.includes('=')));
      ensure(groups.voters.length > 0, 'NODE is missing');
      const seed = all.find((word) => word.startsWith('seed='));
      world.create({
        ...groups,
        settings: parseSettings(
          all.filter((word) => word.includes('=') && word !== seed),
          scenarioSettings,
        ),
        seed: seed === undefined ? 0 : parseCount(seed.slice('seed='.length), 'seed'),
      });
      return undefined;
    },
  },
  setting: {
    usage: 'setting NODE... SETTING=VALUE...',
    description: 'Overrides the initial settings of these nodes.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      const changes = words.rest();
      ensure(changes.length > 0, 'SETTING=VALUE is missing');
      for (const node of nodes)
        node.setInitialState({ settings: parseSettings(changes, node.settings) });
      return undefined;
    },
  },
  log: {
    usage: 'log NODE ENTRY... [snapshot=INDEX] [first=INDEX]',
    description:
      "Sets the node's initial log, and raises its term to that of the last entry. An entry may be just a term. " +
      'Entries up to `snapshot` are in a snapshot. The log starts after the snapshot, ' +
      'or at index `first`.',
    run({ world }, words) {
      const node = takeNode(world, words);
      const all = words.rest();
      const options = new NamedWords(all.filter((word) => word.includes('=')));
      const snapshotIndex = options.count('snapshot');
      const firstIndex = options.count('first');
      options.end('log accepts snapshot=INDEX first=INDEX');
      const entries = all.filter((word) => !word.includes('='));
      node.setInitialState({
        log: entries.length === 0 ? [] : parseEntries(entries.join(','), 0),
        ...(snapshotIndex === null ? {} : { snapshotIndex }),
        ...(firstIndex === null ? {} : { firstIndex }),
      });
      return undefined;
    },
  },
  term: {
    usage: 'term [NODE...] TERM [vote NODE]',
    description: 'Sets the initial term, and optionally the vote, of these nodes or of all nodes.',
    run({ world }, words) {
      const nodes = takeNodes(world, words);
      const term = words.count('TERM');
      const vote = words.skip('vote') ? takeNode(world, words).id : null;
      for (const node of nodes) node.setInitialState({ term, vote });
      return undefined;
    },
  },
};
