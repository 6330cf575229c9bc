/**
 * Measures the report of a large run: the time to write it, open it in Chromium, redraw it, and show a tooltip.
 *
 *     node test/benchmarks/report-page.ts [OPERATIONS]
 */

import { mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { renderReport } from '../../src/lab/show/pages/report/report.ts';
import { largeReport } from '../lab/show/pages/report-inputs.ts';
import { Chromium } from '../support/browser/chromium.ts';

const count = Number(process.argv[2] ?? 100_000);
const input = largeReport(count);
const began = performance.now();
const html = renderReport(input);
const file = join(mkdtempSync(join(tmpdir(), 'raftwright-report-')), 'report.html');
writeFileSync(file, html);
const took = (performance.now() - began).toFixed(0);
console.log(`${count} operations: written in ${took} ms, ${statSync(file).size} bytes`);

const browser = Chromium.launch();
try {
  const opening = performance.now();
  const page = await browser.open(`${pathToFileURL(file).href}#performance`);
  console.log(`opened in ${(performance.now() - opening).toFixed(0)} ms`);
  /** Prints the median and maximum duration of an action in the page. */
  const measure = async (what: string, action: string): Promise<void> => {
    const times = await page.evaluate<number[]>(`(async () => {
      const plots = document.querySelector('#performance .time-plots');
      const canvas = document.querySelector('[data-plot=latency]');
      const frame = () => new Promise(requestAnimationFrame);
      const times = [];
      for (let turn = 0; turn < 30; turn++) {
        await frame();
        const began = performance.now();
        ${action}
        await frame();
        // Reading a pixel forces the canvas to finish deferred drawing.
        canvas.getContext('2d').getImageData(0, 0, 1, 1);
        times.push(performance.now() - began);
      }
      return times.sort((a, b) => a - b);
    })()`);
    const [median, longest] = [times[times.length >> 1] ?? 0, times.at(-1) ?? 0];
    console.log(`${what}: median ${median.toFixed(1)} ms, longest ${longest.toFixed(1)} ms`);
  };
  await measure('an empty frame', '');
  const key = (name: string): string =>
    `plots.dispatchEvent(new KeyboardEvent('keydown', { key: '${name}' }));`;
  await measure('full redraw', key('0'));
  await measure(
    'tooltip on hover',
    `const box = canvas.getBoundingClientRect();
     canvas.dispatchEvent(new PointerEvent('pointermove', { bubbles: true,
       clientX: box.left + 100 + 30 * turn, clientY: box.top + 150 + turn }));`,
  );
  await measure(
    'zoom in and out',
    `plots.dispatchEvent(new KeyboardEvent('keydown', { key: turn % 2 === 0 ? '+' : '-' }));`,
  );
  if (page.errors.length > 0) console.log(...page.errors);
} finally {
  await browser.close();
}
