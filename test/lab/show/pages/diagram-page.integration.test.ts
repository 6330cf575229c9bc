/** The space-time diagram in a real browser, with too many messages to draw individually. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { renderDiagram } from '../../../../src/lab/show/pages/diagram.ts';
import { Chromium, type Page, withoutChromium } from '../../../support/browser/chromium.ts';
import { repositoryFile } from '../../../support/process.ts';
import { deepTest } from '../../../support/tiers.ts';
import { generatedEvents, generatedHeader } from './generated-trace.ts';

const messages = 100_000;
const skip = withoutChromium;
const directory = mkdtempSync(join(tmpdir(), 'raftwright-diagram-'));
let browser: Chromium | null = null;
let url = '';
let bytes = 0;

before(() => {
  if (skip !== false) return;
  const html = renderDiagram({
    title: 'A hundred thousand messages',
    header: generatedHeader,
    events: generatedEvents(messages),
    links: [{ label: 'report', href: 'report.html' }],
  });
  bytes = html.length;
  const file = join(directory, 'diagram.html');
  writeFileSync(file, html);
  url = pathToFileURL(file).href;
  browser = Chromium.launch();
});

after(async () => {
  await browser?.close();
  rmSync(directory, { recursive: true, force: true });
});

const desktop = { width: 1280, height: 900, scheme: 'light' } as const;

/** Opens the page, runs `act`, and asserts that the page reported no errors. */
async function visit(
  fragment: string,
  viewport: { width: number; height: number; scheme: 'light' | 'dark' },
  act: (page: Page) => Promise<void>,
  address: string = url,
): Promise<void> {
  assert.ok(browser !== null);
  const page = await browser.open(address + fragment, viewport);
  // Disable animations, so that each change is visible in the next frame.
  await page.send('Emulation.setEmulatedMedia', {
    features: [
      { name: 'prefers-reduced-motion', value: 'reduce' },
      { name: 'prefers-color-scheme', value: viewport.scheme },
    ],
  });
  await page.until('globalThis.diagram !== undefined && diagram.canvases.frames > 0');
  await act(page);
  assert.deepEqual(page.errors, []);
  await page.close();
}

const scene = 'diagram.canvases.scene';

/** Waits for pending redraws. */
async function drawn(page: Page): Promise<void> {
  await page.evaluate(`(async () => {
    for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  })()`);
}

/** The fraction of canvas pixels that differ from the background in the corner. */
const inkedPixels = `(() => {
  const canvas = document.querySelector('#plot');
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
  const words = new Uint32Array(data.buffer);
  let count = 0;
  for (const word of words) if (word !== words[0]) count++;
  return count / words.length;
})()`;

/** A browser expression for the window coordinates of the midpoint of a message's arrow. */
const middleOf = (message: number): string => `(() => {
  const { drawn } = ${scene};
  const at = drawn.messages.subarray(0, drawn.count).indexOf(${message});
  const { left, top } = document.querySelector('#plot').getBoundingClientRect();
  const [x1, y1, x2, y2] = drawn.lines.subarray(at * 4, at * 4 + 4);
  return at < 0 ? null : { x: left + (x1 + x2) / 2, y: top + y1 + (y2 - y1) * 0.5 };
})()`;

deepTest(
  'a diagram of 100,000 messages is under 6 MB, and draws each message as an arrow or counts it in a density bar',
  {
    skip,
  },
  async () => {
    assert.ok(bytes < 6e6, `${bytes} bytes`);
    await visit('', desktop, async (page) => {
      const { drawnArrows, dense, all } = await page.evaluate<{
        drawnArrows: number;
        dense: number;
        all: number;
      }>(
        `({ drawnArrows: ${scene}.drawn.count, dense: ${scene}.drawn.denseCount,
          all: ${scene}.model.messages.count })`,
      );
      assert.equal(drawnArrows + dense, all, 'each message is drawn or counted in a density bar');
      assert.ok(drawnArrows > 0 && drawnArrows < 3000 && dense > 90_000, `${drawnArrows} ${dense}`);
      assert.ok((await page.evaluate<number>(inkedPixels)) > 0.2, 'the canvas is not blank');
      assert.equal(await page.overflow(), 0);
    });
  },
);

test('when zoomed in, a message arrow shows a tooltip on hover and details on click', {
  skip,
}, async () => {
  await visit('#ms=10000&span=20', desktop, async (page) => {
    await drawn(page);
    assert.equal(await page.evaluate(`${scene}.drawn.denseCount`), 0);
    const message = await page.evaluate<number>(`(() => {
      const { model, drawn } = ${scene};
      return drawn.messages.subarray(0, drawn.count).find((message) =>
        model.typeOf(message) === 'appendRequest' && model.fateOf(message) === 'received' &&
        Math.abs(model.messages.from[message] - model.messages.to[message]) === 1);
    })()`);
    const point = await page.evaluate<{ x: number; y: number }>(middleOf(message));
    await page.mouse('mouseMoved', point.x, point.y);
    const tip = await page.evaluate<string>('document.querySelector(".tip").textContent');
    assert.match(tip, /appendRequest {2}n\d → n\d/);
    assert.match(tip, /term 5, prev \d+\/t5, 1 entries, commit \d+/);
    assert.match(tip, /received after/);
    await page.mouse('mousePressed', point.x, point.y, { button: 'left', clickCount: 1 });
    await page.mouse('mouseReleased', point.x, point.y, { button: 'left', clickCount: 1 });
    assert.equal(await page.evaluate(`${scene}.selection.message`), message);
    const detail = await page.evaluate<string>('document.querySelector("#detail").innerText');
    assert.match(detail, /answered by/);
    assert.match(detail, /"value": "value \d+"/, 'the details show the full message');
    assert.ok((await page.evaluate<number>(`${scene}.related.chain.size`)) >= 2);
    const { hash } = await page.evaluate<{ hash: string }>('({ hash: location.hash })');
    assert.match(hash, new RegExp(`message=${message}`), 'the URL reflects the selection');
    await page.until('document.querySelector("#events [aria-current]") !== null');
  });
});

test('a URL fragment selects an operation and centres the diagram on it', { skip }, async () => {
  await visit('#ms=20000.5&operation=2000&node=n1', desktop, async (page) => {
    assert.equal(await page.evaluate(`${scene}.selection.operation.id`), 2000);
    const centred = await page.evaluate<boolean>(`(() => {
      const { view, selection } = ${scene};
      return Math.abs(view.centreMs - 20000.5) < view.spanMs / 4 &&
        selection.operation.invokedMs > view.fromMs && selection.operation.invokedMs < view.toMs;
    })()`);
    assert.ok(centred);
    const detailText = await page.evaluate<string>(
      'document.querySelector("#detail h2").textContent',
    );
    assert.match(detailText, /operation 2000: write/);
    // A new fragment takes effect even if the page is about to write its own.
    await page.evaluate(`(() => {
      location.hash = '#ms=5000&node=n2';
      ${scene}.view.zoom(0.5, ${scene}.view.centreMs);
      diagram.select(${scene}.selection);
    })()`);
    await page.until(`Math.abs(${scene}.view.centreMs - 5000) < 1`);
  });
});

deepTest(
  'the kind, node, loss, term and search filters hide messages in the diagram',
  {
    skip,
  },
  async () => {
    await visit('', desktop, async (page) => {
      const shown = `${scene}.shown.reduce((sum, { members }) => sum + members.length, 0)`;
      const all = await page.evaluate<number>(shown);
      await page.click('[data-kind=heartbeat]');
      const without = await page.evaluate<number>(shown);
      assert.ok(without < all * 0.6 && without > all * 0.4, `${without} of ${all}`);
      await page.click('[data-kind=heartbeat]');
      assert.equal(await page.evaluate(shown), all);
      await page.click('[data-node=n3]');
      assert.ok((await page.evaluate<number>(shown)) < all * 0.8);
      await page.click('[data-node=n3]');
      await page.click('#lost');
      const lost = await page.evaluate<number>(shown);
      assert.ok(lost > 0 && lost < all / 50, `${lost} lost`);
      await page.click('#lost');
      await page.evaluate(`(() => { const term = document.querySelector('#term');
      term.value = '3'; term.dispatchEvent(new Event('change')); })()`);
      const termCount = await page.evaluate<number>(shown);
      assert.ok(termCount > 0 && termCount < all / 10);
      await page.evaluate(`(() => { const term = document.querySelector('#term');
      term.value = ''; term.dispatchEvent(new Event('change')); })()`);
      await page.evaluate(`(() => { const input = document.querySelector('#search');
      input.value = 'appendRequest "value 1234"'; input.dispatchEvent(new Event('input')); })()`);
      await page.until('document.querySelector("#found").textContent === "4 found"');
      assert.equal(await page.evaluate(shown), 4, 'one message per follower');
    });
  },
);

deepTest(
  'the wheel, dragging and the keyboard pan and zoom the diagram',
  {
    skip,
  },
  async () => {
    await visit('', desktop, async (page) => {
      const span = `${scene}.view.spanMs`;
      const all = await page.evaluate<number>(span);
      const { x, y } = await page.evaluate<{ x: number; y: number }>(`(() => {
      const canvas = document.querySelector('#plot');
      canvas.scrollIntoView({ block: 'center' });
      const { left, top, width, height } = canvas.getBoundingClientRect();
      return { x: left + width / 2, y: top + height - 40 };
    })()`);
      const under = `diagram.probe.msAt(${x} - document.querySelector('#plot').getBoundingClientRect().left)`;
      const before = await page.evaluate<number>(under);
      for (let turn = 0; turn < 8; turn++) {
        await page.mouse('mouseWheel', x, y, { deltaX: 0, deltaY: -240 });
      }
      await page.until(`${span} < ${all / 10}`);
      const now = await page.evaluate<number>(under);
      assert.ok(Math.abs(now - before) < 1, 'zooming keeps the time under the pointer fixed');
      const from = await page.evaluate<number>(`${scene}.view.fromMs`);
      await page.mouse('mousePressed', x, y, { button: 'left', clickCount: 1 });
      await page.mouse('mouseMoved', x - 100, y, { button: 'left', buttons: 1 });
      await page.mouse('mouseReleased', x - 100, y, { button: 'left', clickCount: 1 });
      assert.ok((await page.evaluate<number>(`${scene}.view.fromMs`)) > from);
      assert.equal(
        await page.evaluate(`${scene}.selection`),
        null,
        'a drag does not select anything',
      );
      const press = async (key: string): Promise<void> => {
        await page.send('Input.dispatchKeyEvent', {
          type: 'keyDown',
          key,
          text: key.length === 1 ? key : '',
        });
        await page.send('Input.dispatchKeyEvent', { type: 'keyUp', key });
      };
      await page.evaluate('document.querySelector("#plot").focus()');
      const nearer = await page.evaluate<number>(span);
      await press('+');
      assert.ok((await page.evaluate<number>(span)) < nearer);
      await press('Home');
      assert.ok((await page.evaluate<number>(`${scene}.view.fromMs`)) < 1);
      await page.evaluate('document.querySelector("#jump").value = "leader"');
      await press('N');
      assert.match(
        await page.evaluate('document.querySelector("#status").textContent'),
        /n2: leader, term 1/,
      );
      await press('n');
      assert.match(
        await page.evaluate('document.querySelector("#status").textContent'),
        /n3: leader, term 2/,
      );
      await press('p');
      assert.match(
        await page.evaluate('document.querySelector("#status").textContent'),
        /n2: leader, term 1/,
      );
      await press('Escape');
      assert.equal(await page.evaluate('location.hash'), '');
      await press('0');
      assert.ok(Math.abs((await page.evaluate<number>(span)) - all) < 1);
    });
  },
);

deepTest('dragging the frame in the overview pans the diagram', { skip }, async () => {
  await visit('#ms=1000&span=1000', desktop, async (page) => {
    await page.evaluate('document.querySelector("#overview").scrollIntoView()');
    const box = await page.evaluate<{ x: number; y: number; width: number }>(`(() => {
      const { left, top, width, height } = document.querySelector('#overview').getBoundingClientRect();
      return { x: left, y: top + height / 2, width };
    })()`);
    const middle = box.x + box.width / 2;
    await page.mouse('mousePressed', middle, box.y, { button: 'left', clickCount: 1 });
    await page.mouse('mouseMoved', middle + 50, box.y, { button: 'left', buttons: 1 });
    await page.mouse('mouseReleased', middle + 50, box.y, { button: 'left', clickCount: 1 });
    const part = await page.evaluate<number>(
      `${scene}.view.centreMs / ${scene}.model.endMs - 0.5 - 50 / ${box.width}`,
    );
    assert.ok(Math.abs(part) < 0.01, `the view is off by ${part} of the run`);
    assert.ok(Math.abs((await page.evaluate<number>(`${scene}.view.spanMs`)) - 1000) < 1);
  });
});

deepTest(
  'on a phone, pinching zooms the diagram, and the page does not overflow',
  {
    skip,
  },
  async () => {
    for (const scheme of ['light', 'dark'] as const) {
      await visit('#ms=10000&span=100', { width: 390, height: 844, scheme }, async (page) => {
        assert.equal(await page.overflow(), 0);
        assert.ok((await page.evaluate<number>(inkedPixels)) > 0.1);
        const { x, y } = await page.evaluate<{ x: number; y: number }>(`(() => {
        const canvas = document.querySelector('#plot');
        canvas.scrollIntoView({ block: 'center' });
        const { left, top, width, height } = canvas.getBoundingClientRect();
        return { x: left + width / 2, y: top + height / 2 };
      })()`);
        const touch = (type: string, points: readonly number[]) =>
          page.send('Input.dispatchTouchEvent', {
            type,
            touchPoints: points.map((at, id) => ({ x: x + at, y, id })),
          });
        await page.send('Emulation.setTouchEmulationEnabled', { enabled: true, maxTouchPoints: 2 });
        await touch('touchStart', [-30, 30]);
        for (const apart of [40, 60, 80, 100]) await touch('touchMove', [-apart, apart]);
        await touch('touchEnd', []);
        const span = await page.evaluate<number>(`${scene}.view.spanMs`);
        assert.ok(span < 60, `a pinch zooms in: ${span}`);
      });
    }
  },
);

/** Renders the diagram of a simulated run, and returns its URL. */
function simulatedRun(): string {
  const [trace, file] = [join(directory, 'run.jsonl'), join(directory, 'run.html')];
  const run = (...args: string[]) =>
    spawnSync(process.execPath, [repositoryFile('bin/raftwright'), ...args]);
  run('simulate', '--seed', '17', '--trace', trace);
  assert.equal(run('diagram', trace, '--output', file).status, 0);
  return pathToFileURL(file).href;
}

test('the diagram opens at the first election, zoomed in to individual arrows', {
  skip,
}, async () => {
  const address = simulatedRun();
  const seen = `(({ view, model, drawn }) => {
    const spans = model.spans.flat();
    const first = (...roles) => Math.min(...spans
      .filter(({ role }) => roles.includes(role)).map(({ fromMs }) => fromMs));
    const isSeen = (ms) => view.fromMs < ms && ms < view.toMs;
    return { isCampaignSeen: isSeen(first('preCandidate', 'candidate')),
      isLeaderSeen: isSeen(first('leader')), share: view.spanMs / (model.endMs - model.startMs),
      arrows: drawn.count, dense: drawn.denseCount };
  })(${scene})`;
  await visit(
    '',
    desktop,
    async (page) => {
      const { isCampaignSeen, isLeaderSeen, share, arrows, dense } = await page.evaluate<{
        readonly [name: string]: number | boolean;
      }>(seen);
      assert.ok(isCampaignSeen && isLeaderSeen);
      assert.ok(Number(share) < 0.5, `${share} of the run`);
      assert.ok(
        Number(arrows) > 10 && dense === 0,
        `${arrows} arrows, ${dense} messages in density bars`,
      );
    },
    address,
  );
  await visit(
    '#ms=5000&span=100',
    desktop,
    async (page) => {
      const middle = await page.evaluate<number>(`${scene}.view.centreMs`);
      assert.ok(Math.abs(middle - 5000) < 1, 'the URL fragment takes precedence');
    },
    address,
  );
});

deepTest(
  'the diagram of a simulation can jump between elections and to a log index',
  {
    skip,
  },
  async () => {
    await visit(
      '',
      desktop,
      async (page) => {
        const detailText = () =>
          page.evaluate<string>('document.querySelector("#detail").innerText');
        await page.evaluate('document.querySelector("#jump").value = "election"');
        await page.click('#first');
        assert.match(
          await detailText(),
          /n\d: pre-candidate, term 0; .*its election timeout expired/s,
        );
        await page.click('#next');
        assert.match(await detailText(), /n\d: (pre-)?candidate, term [01]/);
        await page.evaluate(`document.querySelector('#go-kind').value = 'index';
      document.querySelector('#go-value').value = '20'`);
        await page.click('#go button');
        assert.match(
          await detailText(),
          /log entry 20.*n1.*appended.*durable.*committed.*applied/s,
        );
        assert.match(await page.evaluate('location.hash'), /index=20/);
      },
      simulatedRun(),
    );
  },
);

deepTest('the diagram is redrawn when the colour scheme changes', { skip }, async () => {
  await visit('', desktop, async (page) => {
    const corner = `[...document.querySelector('#plot').getContext('2d').getImageData(2, 2, 1, 1).data]`;
    assert.deepEqual(await page.evaluate(corner), [255, 255, 255, 255]);
    await page.send('Emulation.setEmulatedMedia', {
      features: [{ name: 'prefers-color-scheme', value: 'dark' }],
    });
    await drawn(page);
    assert.deepEqual(await page.evaluate(corner), [18, 22, 27, 255]);
  });
});
