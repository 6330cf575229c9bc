/** The rules for damaged files. Each must notice a defect that breaks it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Guard } from '../../../../src/identity/index.ts';
import { Scrub } from '../../../../src/startup/scrub.ts';
import { brokenBy, type Direction, healing, repeat } from './directed.ts';

const twoOfThree: Direction = { ...healing, victims: 'majority', steps: repeat(3, 'corrupt') };
const ofConsent = /^only an intact majority consents to a healing/;

test('a consent without a check of the files is found', async (t) => {
  t.mock.method(Scrub.prototype, 'checkNow', async () => {});
  // A long pause keeps the periodic scrub from finding the damage first.
  assert.match(await brokenBy({ ...twoOfThree, thresholds: { scrubPauseMs: 1e9 } }), ofConsent);
});

test('a healing without a consent is found', async (t) => {
  const petition: Guard['petition'] = function (this: Guard, onConsent) {
    if (this.cluster !== null) onConsent({ damage: 'some damage', cluster: this.cluster });
  };
  t.mock.method(Guard.prototype, 'petition', petition);
  assert.match(await brokenBy(twoOfThree), ofConsent);
});

test('a scrub that leaves files out is found', async (t) => {
  const { begin } = Scrub.prototype;
  t.mock.method(Scrub.prototype, 'begin', function (this: Scrub) {
    begin.call(this, []);
  });
  // After two scrubs without a finding, the member counts as intact. So a later finding shows the defect too.
  const ofScrub = /^(a scrub finds all damage|no intact member is called damaged)/;
  assert.match(await brokenBy(twoOfThree), ofScrub);
});
