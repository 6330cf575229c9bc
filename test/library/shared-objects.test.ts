/** Objects that occur several times in a machine's state. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonFormat } from '../../src/library/index.ts';
import { DurableCluster } from './durable-cluster.ts';

const noRoles: readonly string[] = [];

type User = { credit: number; readonly roles: readonly string[] };

/** Keeps each user in two indexes. All users share a constant. */
class Users {
  state: { byId: { [id: string]: User }; all: User[] } = { byId: {}, all: [] };

  apply(id: string): void {
    const { byId, all } = this.state;
    if (byId[id] === undefined) {
      byId[id] = { credit: 0, roles: noRoles };
      all.push(byId[id]);
    }
    byId[id].credit++;
  }

  query(): number {
    return this.state.all.reduce((sum, { credit }) => sum + credit, 0);
  }

  snapshot(): Users['state'] {
    return this.state;
  }

  restore(state: Users['state']): void {
    this.state = state;
  }
}

const formats = { default: {}, jsonFormat: { snapshot: jsonFormat((value): unknown => value) } };

for (const [name, format] of Object.entries(formats)) {
  test(`a node that restarts from a snapshot keeps an object in two indexes, without a warning: ${name}`, async () => {
    const settings = { snapshotEntries: 5 };
    const cluster = new DurableCluster({ machine: () => new Users(), settings, formats: format });
    await cluster.start('abc');
    for (let count = 0; count < 10; count++) await cluster.command('a', 'anna');
    await cluster.start('c');
    for (const id of ['anna', 'ben']) await cluster.command('a', id);
    await cluster.clock.advance(12_000);
    assert.equal(await cluster.query('c'), 12);
    assert.deepEqual(cluster.warningsOf('c'), []);
  });
}
