/** Tests the committed theatre page, opened from disk in a real browser. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { playScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { parseScript } from '../../../../src/lab/simulate/scenario/script.ts';
import { guides } from '../../../../src/lab/teach/theatre/catalog.ts';
import { readScenario } from '../../../scenarios/collection.ts';
import {
  Chromium,
  type Page,
  type Viewport,
  withoutChromium,
} from '../../../support/browser/chromium.ts';
import { deepTest, deepUnless } from '../../../support/tiers.ts';
import { theatreFile } from './page.ts';

const skip = withoutChromium;
const file = pathToFileURL(theatreFile).href;
const desktop: Viewport = { width: 1280, height: 900, scheme: 'light' };
const phone: Viewport = { width: 390, height: 844, scheme: 'dark' };

let browser: Chromium;
before(() => {
  if (skip === false) browser = Chromium.launch();
});
after(async () => {
  if (skip === false) await browser.close();
});

/** Opens the theatre, by default without animation, and closes it after the callback. */
async function visit(
  fragment: string,
  act: (page: Page) => Promise<void>,
  { viewport = desktop, isMoving = false } = {},
): Promise<void> {
  const page = await browser.open(`${file}#${new URLSearchParams(fragment)}`, viewport);
  if (!isMoving) {
    const features = [{ name: 'prefers-reduced-motion', value: 'reduce' }];
    await page.send('Emulation.setEmulatedMedia', { features });
  }
  await act(page);
  assert.deepEqual(page.errors, []);
  assert.deepEqual(
    page.requests.filter((url) => !url.startsWith('data:') && !url.startsWith(file)),
    [],
    'the page makes no network requests',
  );
  await page.close();
}

const keys: { readonly [key: string]: { readonly number: number; readonly text?: string } } = {
  ' ': { number: 32, text: ' ' },
  Enter: { number: 13, text: '\r' },
  Escape: { number: 27 },
  End: { number: 35 },
  Home: { number: 36 },
  ArrowLeft: { number: 37 },
  ArrowRight: { number: 39 },
};

const press = async (page: Page, key: string): Promise<void> => {
  const { number, ...text } = keys[key] ?? { number: 0 };
  const common = { key, windowsVirtualKeyCode: number };
  await page.send('Input.dispatchKeyEvent', { type: 'keyDown', ...common, ...text });
  await page.send('Input.dispatchKeyEvent', { type: 'keyUp', ...common });
};

/** The script with its traces, as the page shows it. */
const shownTrace = (page: Page): Promise<string> =>
  page.evaluate(
    `[...document.querySelectorAll('#script .row')].map((row) => row.textContent + '\\n').join('')`,
  );

/** The rendered content of all views. */
const shownState = (page: Page): Promise<string> =>
  page.evaluate(
    `['#cluster-view', '#logs', '#card', '#script', '#messages', '#judge', '#count']
      .map((part) => document.querySelector(part).outerHTML).join('\\n')`,
  );

const nodeLabel = (page: Page, id: string): Promise<string> =>
  page.evaluate(`document.querySelector('[data-node="${id}"]').getAttribute('aria-label')`);

/** The script that the page exports. */
async function exported(page: Page): Promise<string> {
  await page.click('#do-share');
  const text = await page.evaluate<string>(`document.querySelector('dialog textarea').value`);
  await press(page, 'Escape');
  await page.until(`!document.querySelector('dialog').open`);
  return text;
}

const buttonOf = (label: string): string => `[data-key="${label}"]`;

test('the theatre opens on the first scenario with a Begin button', { skip }, () =>
  visit('', async (page) => {
    assert.equal(
      await page.evaluate(`document.querySelector('#card h2').textContent`),
      'An election',
    );
    assert.match(
      await page.evaluate(`document.querySelector('#card').textContent`),
      /Five computers/,
    );
    await page.click(buttonOf('begin'));
    assert.match(await nodeLabel(page, 'n1'), /election timer: 1 of 10 ticks left/);
    assert.equal(await page.overflow(), 0);
  }),
);

for (const [at, { path, title }] of guides.entries()) {
  deepUnless(at < 2)(
    `the theatre plays "${title}" with its recorded trace, and shows the summary`,
    { skip },
    () =>
      visit(`scenario=${path}`, async (page) => {
        const { rule, text } = readScenario(path);
        await page.evaluate(`(() => {
        const next = document.querySelector('#do-next');
        for (let steps = 0; steps < 100 && !next.disabled; steps++) next.click();
      })()`);
        await page.until(`document.querySelector('#card .ending')`);
        assert.equal(await shownTrace(page), text);
        const card = await page.evaluate<string>(`document.querySelector('#card').textContent`);
        assert.ok(card.includes(title) && card.includes(rule), card);
        const link = `document.querySelector('#card a[href*="test/scenarios"]').href`;
        assert.ok((await page.evaluate<string>(link)).endsWith(`/test/scenarios/${path}`));
        assert.equal(await page.evaluate(`document.querySelectorAll('.not-met').length`), 0);
      }),
  );
}

deepTest(
  'the Back and Next buttons of the theatre restore the earlier and later states',
  { skip },
  () =>
    visit('scenario=guided/figure-8-d.txt&step=1', async (page) => {
      const seen: string[] = [await shownState(page)];
      for (let step = 1; step < 12; step++) {
        await press(page, 'ArrowRight');
        seen.push(await shownState(page));
      }
      assert.equal(new Set(seen).size, seen.length, 'each step shows a different state');
      for (let step = 10; step >= 0; step--) {
        await press(page, 'ArrowLeft');
        assert.equal(await shownState(page), seen[step], `back at step ${step + 1}`);
      }
      await press(page, 'End');
      await press(page, 'Home');
      assert.equal(await shownState(page), seen[0]);
      for (let step = 1; step < 12; step++) await press(page, 'ArrowRight');
      assert.equal(
        await shownState(page),
        seen[11],
        'stepping forward again restores the last state',
      );
    }),
);

test(
  'the theatre animates messages, and the next step does not wait for the animation',
  { skip },
  () =>
    visit(
      'scenario=guided/election.txt&step=3',
      async (page) => {
        const flying = await page.evaluate(`(() => {
        document.querySelector('#do-next').click();
        return document.querySelectorAll('.sky .envelope').length;
      })()`);
        assert.equal(flying, 8, 'four requests and their responses are animated');
        await page.until(`document.querySelector('.sky').childElementCount === 0`);
        await page.until(`document.querySelectorAll('#cluster-view .envelope').length === 4`);
        await page.click('#do-next');
        await page.click('#do-next');
        await page.until(`document.querySelector('.sky').childElementCount === 0`);
        assert.match(await nodeLabel(page, 'n3'), /term 1; voted for n1/);
        await press(page, 'ArrowLeft');
        await press(page, 'ArrowRight');
        await page.evaluate(`document.querySelector('[data-node="n2"]').focus()`);
        await press(page, 'Enter');
        const envelopes = `document.querySelectorAll('.envelope').length`;
        assert.equal(
          await page.evaluate(envelopes),
          4,
          "the page skips to the animation's final state",
        );
        await page.evaluate('document.activeElement.blur()');
        await press(page, ' ');
        await page.until(
          `document.querySelector('#do-play').getAttribute('aria-pressed') === 'true'`,
        );
        await page.until(`Number.parseInt(document.querySelector('#count').textContent, 10) >= 8`);
        await press(page, ' ');
        await page.until(
          `document.querySelector('#do-play').getAttribute('aria-pressed') === 'false'`,
        );
      },
      { isMoving: true },
    ),
);

test(
  'free play in the theatre supports an election, a crash, a failover and a log repair',
  { skip },
  () =>
    visit('script=cluster n1 n2 n3 seed=2', async (page) => {
      const elect = async () => {
        for (let round = 0; round < 30; round++) {
          const canSettle = await page.evaluate(`!document.querySelector('#do-settle').disabled`);
          await page.click(canSettle ? '#do-settle' : '#do-wait');
          if (await page.evaluate(`document.querySelector('.node.leader') !== null`)) break;
        }
        return page.evaluate<string>(
          `document.querySelector('.node.leader').getAttribute('data-node')`,
        );
      };
      const choose = (id: string) => page.click(`[data-node="${id}"]`);
      const first = await elect();
      await page.click('#do-settle');
      await choose(first);
      await page.evaluate(`document.querySelector('${buttonOf('command')}').value = 'hello world'`);
      await page.click(buttonOf('propose'));
      await page.until(
        `document.querySelector('#logs [data-node="${first}"]').textContent.includes('hello-world')`,
      );
      await page.click('#tab-node');
      await page.click(buttonOf('Crash'));
      assert.match(await nodeLabel(page, first), /, down, /);
      const second = await elect();
      assert.notEqual(second, first);
      await choose(second);
      await page.click(buttonOf('propose'));
      await page.click('#do-settle');
      await choose(first);
      await page.click(buttonOf('restart'));
      const isRepaired = `new Set([...document.querySelectorAll('#logs [data-node]')].map((row) =>
      [...row.querySelectorAll('.cell')].map((cell) => cell.textContent).join())).size === 1`;
      for (let round = 0; round < 40 && !(await page.evaluate(isRepaired)); round++) {
        const canSettle = await page.evaluate(`!document.querySelector('#do-settle').disabled`);
        await page.click(canSettle ? '#do-settle' : '#do-wait');
      }
      assert.ok(await page.evaluate(isRepaired), 'all logs are the same');
      assert.equal(await page.evaluate(`document.querySelector('#judge').className`), 'holds');

      const trace = await shownTrace(page);
      const script = await exported(page);
      assert.match(script, /^crash n\d$/m);
      const byEngine = playScenario(parseScript('it', script));
      assert.equal(byEngine.text, trace, 'the exported script reproduces the trace');
    }),
);

test('dragging the mouse across the theatre partitions the network', { skip }, () =>
  visit('script=cluster n1 n2 n3 n4 n5', async (page) => {
    const { left, right, y } = await page.evaluate<{
      left: number;
      right: number;
      y: number;
    }>(`(() => {
      const box = document.querySelector('#cluster-view').getBoundingClientRect();
      const [n2, n3] = ['n2', 'n3'].map((id) =>
        document.querySelector('[data-node="' + id + '"] .disc').getBoundingClientRect());
      return { left: box.left + 8, right: box.right - 8, y: (n2.bottom + n3.top) / 2 };
    })()`);
    await page.mouse('mousePressed', left, y, { button: 'left', clickCount: 1 });
    for (const fraction of [0.3, 0.6, 1]) {
      await page.mouse('mouseMoved', left + (right - left) * fraction, y, {
        button: 'left',
        buttons: 1,
      });
    }
    assert.equal(await page.evaluate(`document.querySelectorAll('.link.doomed').length`), 6);
    await page.mouse('mouseReleased', right, y, { button: 'left', clickCount: 1 });
    assert.equal(await page.evaluate(`document.querySelectorAll('.link.cut').length`), 6);
    assert.match(await exported(page), /^partition n1 n2 n5 \| n3 n4$/m);
    await press(page, 'ArrowLeft');
    assert.equal(await page.evaluate(`document.querySelectorAll('.link.cut').length`), 0);
  }),
);

test('a touch drag in the theatre cuts links only while the Cut tool is selected', { skip }, () =>
  visit(
    'script=cluster n1 n2 n3',
    async (page) => {
      const stroke = async (type: string, ...at: { x: number; y: number }[]) => {
        await page.send('Input.dispatchTouchEvent', { type, touchPoints: at });
      };
      const { left, right, y } = await page.evaluate<
        Record<'left' | 'right' | 'y', number>
      >(`(() => {
        const box = document.querySelector('#cluster-view').getBoundingClientRect();
        return { left: box.left + 4, right: box.right - 4, y: box.top + box.height / 2 };
      })()`);
      const dragAcross = async () => {
        await stroke('touchStart', { x: left, y });
        for (const fraction of [0.2, 0.5, 1]) {
          await stroke('touchMove', { x: left + (right - left) * fraction, y });
        }
        await stroke('touchEnd');
      };
      await dragAcross();
      assert.equal(await page.evaluate(`document.querySelectorAll('.link.cut').length`), 0);
      await page.click('#do-scissors');
      await page.evaluate('scrollTo(0, 0)');
      await dragAcross();
      await page.until(`document.querySelectorAll('.link.cut').length === 2`);
      assert.match(await exported(page), /^partition n1 \| n2 n3$/m);
    },
    { viewport: phone },
  ),
);

test('selecting a log entry by mouse or keyboard explains why it is uncommitted', { skip }, () =>
  visit('scenario=guided/figure-8-d.txt&step=9', async (page) => {
    const entry = '#logs [data-node="n1"] [data-index="2"]';
    const isFocused = `document.activeElement === document.querySelector('${entry}')`;
    const pressed = async (): Promise<void> => {
      await page.click(buttonOf('node n1'));
      await page.evaluate(`document.querySelector('${entry}').focus()`);
      assert.ok(await page.evaluate(isFocused));
      await press(page, 'Enter');
    };
    for (const act of [() => page.click(entry), pressed]) {
      await act();
      const menuText = await page.evaluate<string>(`document.querySelector('.menu').textContent`);
      assert.match(menuText, /from a term before 4, so it is committed only together with index 3/);
      await press(page, 'Escape');
      await page.until(`document.querySelector('.menu').hidden`);
    }
    assert.ok(await page.evaluate(isFocused), 'focus returns to the log entry');
  }),
);

deepTest(
  'the theatre supports dropping messages, cutting links and partitioning by keyboard',
  { skip },
  () =>
    visit('script=cluster n1 n2 n3\ntimeout n1', async (page) => {
      await page.evaluate(`document.querySelector('.envelope').focus()`);
      await press(page, 'Enter');
      await page.until(`document.activeElement.textContent === 'Deliver'`);
      await press(page, 'Escape');
      assert.match(
        await page.evaluate(`document.activeElement.getAttribute('data-key')`),
        /^message /,
      );
      await press(page, 'Enter');
      await page.evaluate(
        `[...document.querySelectorAll('.menu button')].find((it) => it.textContent === 'Drop').focus()`,
      );
      await press(page, 'Enter');
      await page.until(`document.querySelectorAll('#cluster-view .envelope').length === 1`);
      await page.click('#do-split');
      await page.evaluate(`[...document.querySelectorAll('dialog button')].at(-1).focus()`);
      await press(page, 'Enter');
      await page.until(`document.querySelectorAll('.link.cut').length === 2`);
      await page.evaluate(`document.querySelector('[data-node="n2"]').focus()`);
      await press(page, 'Enter');
      await page.click(buttonOf('link n1'));
      assert.match(await exported(page), /drop .*\npartition n1 n2 \| n3\ncut n2 n1\n$/);
    }),
);

test(
  'the theatre reports the first error of a pasted script with its line, and stays where it was',
  { skip },
  () =>
    visit('', async (page) => {
      await page.click('#do-share');
      const script = ['cluster n1 n2 n3', 'tick 3', 'deliver nonsense', 'tick', ''].join('\n');
      await page.evaluate(
        `document.querySelector('dialog textarea').value = ${JSON.stringify(script)}`,
      );
      await page.click(buttonOf('play-script'));
      const note = await page.evaluate<string>(
        `document.querySelector('dialog .note').textContent`,
      );
      assert.match(note, /^Line 3, "deliver nonsense": unknown message kind "nonsense"; known: /);
      assert.equal(await page.evaluate(`document.querySelector('#count').textContent`), '1 / 10');
      await press(page, 'Escape');
    }),
);

deepTest('a theatre link restores the state, and later actions can be undone', { skip }, () =>
  visit('scenario=guided/partition.txt&step=5', async (page) => {
    assert.equal(await page.evaluate(`document.querySelector('#count').textContent`), '5 / 12');
    await page.click('#do-tick');
    assert.match(
      await page.evaluate(`document.querySelector('#card').textContent`),
      /deviated from the scenario/,
    );
    await page.click(buttonOf('back'));
    assert.equal(await page.evaluate(`document.querySelector('#count').textContent`), '5 / 12');
  }),
);

deepTest('the theatre finds scenarios by keyword search', { skip }, () =>
  visit('', async (page) => {
    await page.click('#do-choose');
    await page.evaluate(`(() => {
      const search = document.querySelector('dialog input[type=search]');
      search.value = 'bridge abandons';
      search.dispatchEvent(new Event('input'));
    })()`);
    await page.click('dialog .rule');
    await page.until(`!document.querySelector('dialog').open`);
    const title = await page.evaluate(`document.querySelector('#card h2').textContent`);
    assert.equal(
      title,
      readScenario('prevote/bridge-node-abandons-leader-without-quorum.txt').rule,
    );
  }),
);

deepTest('theatre scenarios fit a phone screen without clipping', { skip }, () =>
  visit(
    '',
    async (page) => {
      for (const { path } of guides) {
        await page.evaluate(`location.hash = ${JSON.stringify(`#scenario=${path}`)}`);
        const { rule } = readScenario(path);
        await page.until(
          `document.querySelector('#script').textContent.includes(${JSON.stringify(rule.slice(0, 30))})`,
        );
        for (let isMore = true; isMore;) {
          assert.ok((await page.overflow()) <= 0, path);
          isMore = await page.evaluate(`(() => {
            const next = document.querySelector('#do-next');
            const isMore = !next.disabled;
            next.click();
            return isMore;
          })()`);
        }
      }
    },
    { viewport: phone },
  ),
);

test(
  'on a small laptop, all logs are visible, Enter goes on after Begin, and the URL keeps the step',
  { skip },
  () =>
    visit(
      'scenario=guided/figure-8-d.txt',
      async (page) => {
        await page.evaluate(`document.querySelector('[data-key=begin]').focus()`);
        await press(page, 'Enter');
        await press(page, 'Enter');
        await page.until(`location.hash.endsWith('step=3')`);
        const entry = `document.querySelector('[data-key="entry n5 2"]')`;
        await page.until(`${entry} !== null`);
        const isVisible = `(({ x, bottom }) => ${entry}.contains(document.elementFromPoint(x + 9, bottom - 3)))`;
        assert.ok(await page.evaluate(`${isVisible}(${entry}.getBoundingClientRect())`));
      },
      { viewport: { ...desktop, width: 1366, height: 650 } },
    ),
);

for (const figure of ['d', 'e']) {
  test(
    `on a small laptop, the last step of Figure 8 (${figure}) shows five logs and the whole summary, also after a reload`,
    { skip },
    () =>
      visit(
        `scenario=guided/figure-8-${figure}.txt`,
        async (page) => {
          await press(page, 'End');
          await page.until(`document.querySelector('#card .ending')`);
          const loaded = page.waitForEvent('Page.loadEventFired');
          await page.send('Page.reload');
          await loaded;
          await page.until(`document.querySelector('#card .ending')`);
          assert.equal(
            await page.evaluate(`document.querySelectorAll('#logs [data-node]').length`),
            5,
          );
          const scrolling = await page.evaluate(`['#card', '.logs', '#logs'].filter((part) => {
          const { scrollHeight, clientHeight, scrollWidth, clientWidth } = document.querySelector(part);
          return scrollHeight > clientHeight || scrollWidth > clientWidth;
        })`);
          assert.deepEqual(scrolling, []);
        },
        { viewport: { ...desktop, width: 1366, height: 650 } },
      ),
  );
}

const laptop: Viewport = { width: 1366, height: 650, scheme: 'light' };
const withLeader = 'script=cluster n1 n2 n3%0Aelect n1';

/** Whether the first element that matches is where a click would hit it, without scrolling. */
const isInSight = (page: Page, selector: string): Promise<boolean> =>
  page.evaluate(`(() => {
    const element = document.querySelector(${JSON.stringify(selector)});
    const { left, top, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(left + width / 2, top + height / 2));
  })()`);

test('each press of Next completes the picture of the previous step', { skip }, () =>
  visit(
    'scenario=guided/figure-8-d.txt&step=5',
    async (page) => {
      for (let presses = 0; presses < 3; presses++) await press(page, 'ArrowRight');
      const labels = await page.evaluate<string>(`document.querySelector('#logs').innerHTML`);
      assert.match(labels, /data-node="n3"(?:(?!data-node).)*data-index="2"/s);
    },
    { isMoving: true },
  ),
);

test('Propose keeps what is typed during an animation, and can be pressed twice', { skip }, () =>
  visit(
    withLeader,
    async (page) => {
      await page.click('[data-node="n1"]');
      for (let presses = 0; presses < 2; presses++) await page.click(buttonOf('propose'));
      await page.evaluate(`document.querySelector('${buttonOf('command')}').select()`);
      await page.send('Input.insertText', { text: 'hel' });
      await page.until(`document.getAnimations().length === 0`);
      await page.evaluate(`document.querySelector('#do-tick').click()`);
      await page.send('Input.insertText', { text: 'lo' });
      await press(page, 'Enter');
      assert.match(await exported(page), /propose n1 a\npropose n1 b\ntick\npropose n1 hello\n$/);
    },
    { isMoving: true },
  ),
);

test('a mistyped script changes nothing, and Back returns from a scenario', { skip }, () =>
  visit(withLeader, async (page) => {
    await page.click('#do-tick');
    const work = await exported(page);
    await page.click('#do-share');
    await page.evaluate(`document.querySelector('dialog textarea').value = 'cluster n1\\ntik'`);
    await page.click(buttonOf('play-script'));
    await page.until(`/Line 2/.test(document.querySelector('dialog .problem').textContent)`);
    await press(page, 'Escape');
    assert.equal(await exported(page), work);

    await page.click('#do-choose');
    await page.click('.guide');
    await page.until(`document.title.startsWith('An election')`);
    await page.click('#do-back');
    await page.until(`document.title.startsWith('Free play')`);
    assert.equal(await exported(page), work);
  }),
);

test("on a laptop, the last caption and a selected node's actions are in sight", { skip }, () =>
  visit(
    'scenario=guided/election.txt&step=99',
    async (page) => {
      const card = await page.evaluate<string>(`document.querySelector('#card').textContent`);
      assert.match(card, /regular heartbeats.*Now try it yourself/);
      await page.click('#cluster-view [data-node="n1"]');
      for (const key of ['Crash', 'Isolate', 'propose'])
        assert.ok(await isInSight(page, buttonOf(key)), key);
    },
    { viewport: laptop },
  ),
);

test('the logs of the theatre show the newest entries, and the names', { skip }, () =>
  visit(
    `${withLeader}%0Apropose n1 ${[...'abcdefghijklmnopqrstuvwxyz'].join(' ')}`,
    async (page) => {
      assert.ok(await isInSight(page, '#logs [data-index="27"]'));
      assert.ok(await isInSight(page, '#logs [data-node="n1"] .log-node'));
    },
    { viewport: laptop },
  ),
);
