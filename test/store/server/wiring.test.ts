/**
 * Checks that the server's components receive callbacks in their constructors, so that none can bypass the layering.
 */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';

const sources = readdirSync(repositoryFile('src/store'), { recursive: true, encoding: 'utf8' })
  .map((file) => file.replaceAll('\\', '/'))
  .filter((file) => /^(server|mvcc)\/.*\.ts$/.test(file))
  .sort()
  .map((file) => ({ file, text: readFileSync(repositoryFile(`src/store/${file}`), 'utf8') }));

const findAll = (find: (text: string) => string[]): string[] =>
  sources.flatMap(({ file, text }) => find(text).map((name) => `${file}: ${name}`));

/** The public fields of classes that are not readonly, and that hold a function or are named like a hook. */
const hooksIn = (text: string): string[] =>
  (text.match(/^(export )?(abstract )?class .*?^}/gms) ?? []).flatMap(
    (body) => body.match(/(?<=^ {2})(on[A-Z]\w*(?=\??:| =)|\w+(?=(\??:| =)[^;]*=>))/gm) ?? [],
  );

/** The fields of other objects to which a function is assigned. */
const assignmentsIn = (text: string): string[] =>
  text.match(/(?<!this|typeof \w+)\.\w+(?= =\s+(async )?(function|\([^()]*\)(: [^=;]+)? =>))/g) ??
  [];

test('the source scanner used by these tests finds reassignable callback fields and their assignments, and nothing else', () => {
  const text = `export class Part {
  hold: () => void = () => {};
  onCommand: OnCommand | null = null;
  count = 0;
  readonly advance = (): void => {};
  onEnding(): void {
    this.#machine.onChanged = (change) => hub.changed(change);
    other.count = (1 + 2) * 3;
  }
}`;
  assert.deepEqual(hooksIn(text), ['hold', 'onCommand']);
  assert.deepEqual(assignmentsIn(text), ['.onChanged']);
});

// A call exists before its handler, and the interfaces of calls and exchanges require these fields.
test("in the store's source, only per-request objects have callback fields that can be reassigned", () => {
  assert.deepEqual(findAll(hooksIn), [
    'server/http/json-call.ts: onCancel',
    'server/http/json-call.ts: onOver',
    'server/net/websocket.ts: onClose',
  ]);
  assert.deepEqual(
    findAll(assignmentsIn).filter((it) => !/\.on(Cancel|Close)$/.test(it)),
    [],
  );
});

test("only the storage layer, restores and the simulator access the state machine's keyspace directly", () => {
  const owners = /^(mvcc|server\/(machine|state|restore|takeover))\//;
  const others = sources.filter(
    ({ file, text }) => !owners.test(file) && /\bStoreMachine\b|machine\.keyspace/.test(text),
  );
  assert.deepEqual(
    others.map(({ file }) => file),
    [
      'server/backup/load-backup.ts',
      'server/backup/read-directory.ts',
      'server/backup/restore-types.ts',
      // Passes the keyspace to the watches, which see only `WatchedKeys`.
      'server/services.ts',
      'server/start/setup.ts',
    ],
  );
});
