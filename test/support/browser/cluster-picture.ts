/**
 * Takes the README's picture of the cluster's page. Start a run with partitions and `--metrics-port
 * 9500` first. This waits for a partition in which a deposed leader has uncommitted entries.
 *
 *     node test/support/browser/cluster-picture.ts
 *     pngquant --force --ext .png --nofs 64 docs/images/cluster.png
 */

import { repositoryFile } from '../process.ts';
import { Chromium, type Clip } from './chromium.ts';

/**
 * A browser expression that waits for an old leader's entries to be overwritten, then rewinds the page to just before
 * that leader stepped down.
 */
const showsDeposedLeader = `(() => {
  const items = [...document.querySelectorAll('#story li')];
  const stepDown = items.findLastIndex((item) => /stepped down with [2-9]/.test(item.textContent));
  if (stepDown < 0 || !items.slice(stepDown).some((item) => /replaced/.test(item.textContent))) return false;
  const slider = document.querySelector('#scrub input');
  slider.value = items[stepDown].firstChild.value - 30;
  slider.dispatchEvent(new Event('input'));
  const old = /(n[0-9]+) still believes/.exec(document.title)?.[1];
  return document.querySelectorAll('#logs [data-node=' + old + '] .uncommitted').length > 1;
})()`;

const downToLanes = `({ x: 0, y: 0, width: document.documentElement.clientWidth,
  height: document.querySelector('canvas').getBoundingClientRect().bottom + 8 })`;

const browser = Chromium.launch();
const page = await browser.open('http://127.0.0.1:9500/', {
  width: 1100,
  height: 1100,
  scheme: 'light',
});
await page.until(showsDeposedLeader);
await page.screenshot(
  repositoryFile('docs/images/cluster.png'),
  true,
  await page.evaluate<Clip>(downToLanes),
);
await browser.close();
