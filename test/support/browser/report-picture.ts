/**
 * Takes the picture of a run that docs/testing/reports.md shows, in light and dark, from the report of `make run`.
 *
 *     node test/support/browser/report-picture.ts store/latest/report.html
 *     pngquant --force --ext .png --nofs 64 docs/images/run-light.png docs/images/run-dark.png
 */

import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { repositoryFile } from '../process.ts';
import { Chromium } from './chromium.ts';

const [report = 'store/latest/report.html'] = process.argv.slice(2);
mkdirSync(repositoryFile('docs/images'), { recursive: true });
const browser = Chromium.launch();
for (const scheme of ['light', 'dark'] as const) {
  const url = pathToFileURL(resolve(report)).href;
  const page = await browser.open(url, { width: 1040, height: 565, scheme });
  await page.screenshot(repositoryFile(`docs/images/run-${scheme}.png`));
  await page.close();
}
await browser.close();
