/** The messages of an embedded member refer to options and commands that the embedding program can use. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ConnectionError, connectionErrorCodes } from '../../../src/common/connection-error.ts';
import {
  bareSetting,
  ctl,
  etcdctl,
  phrase,
  raftwright,
  rejoinSetting,
  setting,
  type Text,
} from '../../../src/common/phrase.ts';
import { StoreRefusal } from '../../../src/persistence/index.ts';
import { embeddingOf, type StoreOptions } from '../../../src/store/embedded/options.ts';
import { linkProblem } from '../../../src/store/server/cluster/link-problems.ts';
import {
  joinFailedError,
  lostDataError,
  memberRemovedError,
  noMajority,
  noResponse,
  notAdded,
} from '../../../src/store/server/cluster/remedies.ts';
import { booleanDefaults, defaults } from '../../../src/store/server/config/flag-table.ts';
import { parseMemberFlags } from '../../../src/store/server/config/flags.ts';
import { quotaRemedy } from '../../../src/store/server/health/conditions.ts';
import { remedyOf } from '../../../src/store/server/health/file-problems.ts';
import { failureOf } from '../../../src/store/server/log/advice.ts';
import { renderForProgrammer } from '../../../src/store/thread/wording.ts';
import { quotaError } from '../../common/quota-error.ts';
import { repositoryFile } from '../../support/process.ts';

const command = 'npx raftwright ctl --endpoints http://h:1';

const render = (
  text: Text,
  options: StoreOptions<unknown> = {},
  endpoint: string | null = 'http://h:1',
): string => renderForProgrammer(text, embeddingOf(options), endpoint);

test('messages refer to flags and etcdctl in a server, and to options and npx raftwright when embedded', () => {
  for (const [text, operator, programmer] of [
    [setting('initial-cluster'), '--initial-cluster', 'the option peers'],
    [
      phrase`its ${bareSetting('peer-cert-file')}`,
      'its --peer-cert-file',
      'its option tls.certFile',
    ],
    [phrase`its ${bareSetting('wal-dir')}`, 'its --wal-dir', 'its --wal-dir'],
    [rejoinSetting, '--rejoin', "flags: ['--rejoin']"],
    [setting('election-timeout'), '--election-timeout', "flags: ['--election-timeout=…']"],
    [setting('wal-dir', 'w'), '--wal-dir w', "flags: ['--wal-dir=w']"],
    [phrase`${etcdctl} member list`, 'etcdctl member list', `${command} member list`],
    [phrase`${ctl} doctor`, 'raftwright ctl doctor', `${command} doctor`],
    [phrase`${raftwright} wal verify`, 'raftwright wal verify', 'npx raftwright wal verify'],
  ] as const) {
    assert.deepEqual([`${text}`, render(text)], [operator, programmer]);
  }
});

test('messages of an embedded member adapt to the options and flags that were passed', () => {
  const tls = { certFile: 'c', keyFile: 'k', caFile: 'a' };
  assert.equal(
    render(etcdctl, { tls, rootPassword: 'secret' }),
    `${command} --cacert a --cert c --key k --user root:PASSWORD`,
  );
  assert.equal(render(setting('cert-file'), { flags: ['--cert-file=c'] }), '--cert-file');
  assert.match(
    render(etcdctl, {}, null),
    /--endpoints ENDPOINT\. ENDPOINT is an address from store.endpoints/,
  );
});

function* remedies(): Iterable<Text> {
  for (const code of connectionErrorCodes) {
    const failure = { reason: code, cause: new ConnectionError(code, code) };
    const other = { name: 'b', url: 'http://b:2380', id: 11n };
    yield linkProblem({ kind: 'unreachable', ...failure }, other, true).remedy;
  }
  const flags = parseMemberFlags(['--data-dir=d'], {});
  for (const prospect of ['noOption', 'alone', 'noMajority', 'unknown'] as const) {
    yield remedyOf(prospect, flags);
  }
  yield failureOf(new StoreRefusal('damaged', 'd/f', 'it has changed', 'd'), 'd').text;
  yield failureOf(lostDataError('it is empty', flags), 'd').text;
  yield quotaRemedy;
}

test('the fixes suggested in warnings are well-formed when worded for an embedded member', () => {
  const all = Array.from(remedies(), (remedy) => render(remedy));
  for (const remedy of all) {
    assert.doesNotMatch(remedy, /\b(its|an?|the|same|another|this|no|own) (the option|flags:)/);
    assert.doesNotMatch(remedy, /etcdctl|(?<!npx )raftwright|rejoinAs|^check the network/);
    // Only `raftwright ctl` flags may appear bare. Server flags must be shown inside the `flags` option.
    assert.doesNotMatch(remedy, /(?<!\['|same )--(?!endpoints|peer-urls)/);
  }
  assert.match(all.join(), /compare the address with its option peers\./);
  assert.match(all.join(), /"npx raftwright ctl \S+ \S+ compaction REVISION"/);
});

test('message templates refer only to existing flags, and never render a doubled article such as "the the"', () => {
  const folder = repositoryFile('src/store/server');
  const source = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('\n');
  const names = source.match(/(?<=\b(?:setting|bareSetting)\(')[^']*/g) ?? [];
  assert.ok(names.length > 50);
  assert.deepEqual(
    names.filter((name) => !(name in defaults || name in booleanDefaults)),
    [],
  );
  assert.equal(source.match(/\b(its|an?|the|same|another|this|no|own|new) \$\{setting\(.*/g), null);
});

test('each startup failure has an error code, and user-supplied strings do not affect its classification', () => {
  for (const userInput of [
    'plain',
    '--name',
    'x is damaged: y',
    'run "etcdctl a" b',
    'a ENOSPC: it is in use by b',
  ]) {
    const flags = parseMemberFlags([`--data-dir=/${userInput}`, `--name=${userInput}`], {});
    const refusal = (problem: StoreRefusal['problem'], cause?: Error): Error =>
      new StoreRefusal(problem, `/${userInput}`, 'it is so', `/${userInput}`, cause);
    const full = Object.assign(quotaError('write'), { message: userInput });
    for (const [error, code] of [
      [refusal('damaged'), 'DIRECTORY_DAMAGED'],
      [refusal('missing'), 'DIRECTORY_DAMAGED'],
      [refusal('inUse'), 'DIRECTORY_IN_USE'],
      [refusal('otherNode'), 'DIRECTORY_MISMATCH'],
      [refusal('newerFormat'), 'VERSION_TOO_OLD'],
      [refusal('failed', full), 'EDQUOT'],
      [lostDataError('it is empty', flags), 'DIRECTORY_LOST'],
      [memberRemovedError(flags), 'MEMBER_REMOVED'],
      [joinFailedError(notAdded(flags), []), 'MEMBER_NOT_ADDED'],
      [joinFailedError(noResponse, [userInput]), 'NO_MAJORITY'],
      [joinFailedError(noMajority, [userInput]), 'NO_MAJORITY'],
      [new Error(userInput, { cause: full }), 'EDQUOT'],
      [new Error(userInput), 'FAILED'],
    ] as const) {
      const failure = failureOf(error, flags.dataDir);
      assert.equal(failure.code, code);
      assert.ok(render(failure.text).includes(flags.name), `${failure.text}`);
    }
  }
});
