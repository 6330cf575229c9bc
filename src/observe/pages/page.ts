/**
 * A page: one HTML file that needs nothing else, which its content security policy enforces. All
 * pages have one look (theme.ts), in light and dark as the reader's system has it.
 */

import { readFileSync } from 'node:fs';
import { embeddedJson, escapeHtml } from './html.ts';
import { theme } from './theme.ts';

export interface Page {
  readonly title: string;
  /** HTML. */
  readonly body: string;
  /** Rules of this page alone, after those of all. */
  readonly style?: string;
  /** The file of a script that the build has put together with its imports. It runs after the body. */
  readonly script?: URL;
  /** The script's input: `JSON.parse(document.getElementById('data').textContent)`. */
  readonly data?: unknown;
  /** Whether the script may talk to the server that the page is from. */
  readonly isLive?: boolean;
  /** The only other servers that a live page may talk to, as a Content-Security-Policy source. */
  readonly otherServers?: string;
}

export function renderPage(page: Page): string {
  const { title, body, style = '', script, data, isLive, otherServers = '' } = page;
  const policy = [
    "default-src 'none'",
    "style-src 'unsafe-inline'",
    "script-src 'unsafe-inline'",
    'img-src data:',
    ...(isLive === true ? [`connect-src 'self' ${otherServers}`.trim()] : []),
  ].join('; ');
  const parts = [
    '<!doctype html>',
    '<html lang="en">',
    '<head>',
    '<meta charset="utf-8">',
    `<meta http-equiv="Content-Security-Policy" content="${policy}">`,
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<link rel="icon" href="data:,">',
    `<title>${escapeHtml(title)}</title>`,
    `<style>${theme}${style}</style>`,
    '</head>',
    '<body>',
    body,
  ];
  if (data !== undefined) {
    parts.push(`<script type="application/json" id="data">${embeddedJson(data)}</script>`);
  }
  if (script !== undefined) parts.push(`<script>${readFileSync(script, 'utf8')}</script>`);
  parts.push('</body>', '</html>', '');
  return parts.join('\n');
}
