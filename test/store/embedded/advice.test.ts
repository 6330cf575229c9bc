/** The messages of an embedded member name what its programmer can write or run. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreRefusal } from '../../../src/storage/index.ts';
import { startError } from '../../../src/store/embedded/start-error.ts';
import { adviceInOptions } from '../../../src/store/embedded/wording.ts';
import {
  adviceOf,
  lostData,
  noAnswer,
  noMajority,
  notAdded,
} from '../../../src/store/server/cluster/remedies.ts';
import { parseMemberFlags } from '../../../src/store/server/config/flags.ts';

const ctl = 'npx raftwright ctl --endpoints http://h:1';

test('flags become options, and commands begin with npx raftwright', () => {
  for (const [message, advice] of [
    ['correct --initial-cluster', 'correct the option peers'],
    ['renew --peer-cert-file of b', 'renew the option tls.certFile of b'],
    ['(the store: `--rejoin`)', "(the store: flags: ['--rejoin'])"],
    ['raise --election-timeout.', "raise flags: ['--election-timeout=…']."],
    ['with --initial-cluster-state existing', "with flags: ['--initial-cluster-state=existing']"],
    ['"etcdctl member add d --peer-urls=u"', `"${ctl} member add d --peer-urls=u"`],
    ['"etcdctl compact REVISION"', `"${ctl} compaction REVISION"`],
    ['run `raftwright ctl doctor`', `run \`${ctl} doctor\``],
    ['"raftwright wal verify /a--name"', '"npx raftwright wal verify /a--name"'],
    ['/a--name is full, or run "etcdctl defrag" at this member', '/a--name is full'],
    ['(etcdctl: --cert and --key)', '(npx raftwright ctl: --cert and --key)'],
  ] as const) {
    assert.equal(adviceInOptions(message, {}, 'http://h:1'), advice);
  }
});

test('advice follows what the programmer has written', () => {
  const tls = { certFile: 'c', keyFile: 'k', caFile: 'a' };
  assert.equal(
    adviceInOptions('"etcdctl member list"', { tls, rootPassword: 'secret' }, 'http://h:1'),
    `"${ctl} --cacert a --cert c --key k --user root:PASSWORD member list"`,
  );
  const flags = ['--cert-file=c'];
  assert.equal(adviceInOptions('--cert-file', { flags }, null), "flags: ['--cert-file=…']");
  assert.match(
    adviceInOptions('"etcdctl member list"', {}, null),
    /ENDPOINT is in store.endpoints/,
  );
});

test('each reason why a member does not start has a code', () => {
  const flags = parseMemberFlags([], {});
  for (const [message, code] of [
    [new StoreRefusal('damaged', 'd/f', 'EIO: i/o error', 'd').message, 'DIRECTORY_DAMAGED'],
    [new StoreRefusal('missing', 'd/f', 'the file is missing', 'd').message, 'DIRECTORY_DAMAGED'],
    [lostData(flags), 'DIRECTORY_LOST'],
    [adviceOf(notAdded(flags)), 'MEMBER_NOT_ADDED'],
    [adviceOf(noAnswer), 'NO_MAJORITY'],
    [adviceOf(noMajority), 'NO_MAJORITY'],
    ['/ETC/d: ENOSPC: no space left on device, write', 'ENOSPC'],
    ['getaddrinfo EAI_AGAIN a.example', 'EAI_AGAIN'],
    ['something else', 'FAILED'],
  ] as const) {
    const error: NodeJS.ErrnoException = startError(new Error(message), {});
    assert.equal(error.code, code);
    assert.doesNotMatch(error.message, /etcdctl| --rejoin/);
  }
});
