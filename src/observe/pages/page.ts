/**
 * Renders a page as one self-contained HTML file. The page's Content Security Policy blocks external resources. All
 * pages share one theme (theme.ts), which follows the system's light or dark mode.
 */

import { browserScript, notBuilt, type ScriptName } from './browser-script.ts';
import { embeddedJson, escapeHtml } from './html.ts';
import { theme } from './theme.ts';

export interface Page {
  readonly title: string;
  /** The HTML content of the `body` element. */
  readonly body: string;
  /** Page-specific CSS, appended to the theme. */
  readonly style?: string;
  /** The script that is inlined after the body. */
  readonly script?: ScriptName;
  /** The script's input: `JSON.parse(document.getElementById('data').textContent)`. */
  readonly data?: unknown;
  /** Whether the script may talk to the server that the page is from. */
  readonly isLive?: boolean;
  /** The only other servers that a live page may talk to, as a Content-Security-Policy source. */
  readonly otherServers?: string;
}

export function renderPage(page: Page): string {
  const { title, body, style = '', script, data, isLive, otherServers = '' } = page;
  const code = script && browserScript(script);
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
    ...(code === null ? [warnNotBuilt()] : []),
    body,
  ];
  if (data !== undefined) {
    parts.push(`<script type="application/json" id="data">${embeddedJson(data)}</script>`);
  }
  if (code) parts.push(`<script>${code}</script>`);
  parts.push('</body>', '</html>', '');
  return parts.join('\n');
}

let hasWarned = false;

/** Says once on stderr that pages are incomplete, and returns the same notice as HTML. */
function warnNotBuilt(): string {
  if (!hasWarned) process.stderr.write(`raftwright: ${notBuilt}\n`);
  hasWarned = true;
  return `<p role="alert">This page is incomplete, because ${escapeHtml(notBuilt)}.</p>`;
}
