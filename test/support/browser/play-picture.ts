/**
 * Takes the picture of docs/learn/play.md: the first experiment after its second step. Start `bin/raftwright test
 * --play --bin bin/short-raft` first.
 *
 *     node test/support/browser/play-picture.ts URL
 *     pngquant --force --ext .png --nofs 64 docs/images/play.png
 */

import { repositoryFile } from '../process.ts';
import { Chromium } from './chromium.ts';

const browser = Chromium.launch();
const page = await browser.open(process.argv[2] ?? '', {
  width: 1366,
  height: 634,
  scheme: 'light',
});
for (const outcome of ['timed out', ': committed']) {
  await page.until(`document.querySelector('#steps .next')`);
  await page.evaluate(`document.querySelector('#steps .next').click()`);
  await page.until(`document.querySelector('#requests li').textContent.includes('${outcome}')`);
}
await page.screenshot(repositoryFile('docs/images/play.png'));
await browser.close();
