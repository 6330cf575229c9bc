/**
 * Renders some chapters of docs/learn/guide as one HTML page, for the links in the cluster page and the report. Those
 * links must work offline, and browsers do not render Markdown.
 */

import { readFileSync } from 'node:fs';
import { packageFile } from '../../common/package-file.ts';
import { escapeHtml } from './html.ts';
import { renderPage } from './page.ts';

const chapters = [
  '02-terms-and-elections.md',
  '03-the-log.md',
  '04-commitment.md',
  '05-reads.md',
  '06-snapshots.md',
  '08-durability.md',
  '09-time.md',
];

const style = `
body { max-width: 50rem; } h1 { margin-top: 3rem; } :target { background: var(--mark); }
pre { background: var(--panel); border-radius: .4rem; padding: .6rem .8rem; overflow-x: auto; }
code { overflow-wrap: anywhere; }
blockquote { margin: 0; padding-left: 1rem; border-left: 3px solid var(--line); color: var(--soft); }
`;

const preface = `<p class="soft">From raftwright’s guide to Raft. <code>docs/learn/guide</code> has all
chapters, with exercises, and explains the traces.</p>`;

export function renderGuide(): string {
  const body = [preface, ...chapters.map((name) => htmlOf(readChapter(name)))].join('\n');
  return renderPage({ title: 'Guide · raftwright', body, style });
}

/** Reads a guide chapter, omitting its final sections, which are useful only with a clone of the repository. */
function readChapter(name: string): string {
  const file = packageFile(`docs/learn/guide/${name}`);
  try {
    const text = readFileSync(file, 'utf8').replaceAll('\r\n', '\n');
    return text.split(/^## (?:Where implementations went wrong|Files)$/m)[0] ?? '';
  } catch {
    return `\`${name}\` is missing from this installation.`;
  }
}

/** Renders the subset of Markdown that these chapters use. */
function htmlOf(markdown: string): string {
  const parts = markdown.replace(/^<!--.*-->$/gm, '').split(/^```.*\n/m);
  return parts
    .flatMap((part, position) =>
      position % 2 === 1 ? `<pre>${escapeHtml(part)}</pre>` : part.split(/\n\n+/).map(blockOf),
    )
    .join('\n');
}

function blockOf(paragraph: string): string {
  const text = paragraph.trim();
  const [, level, title = ''] = /^(#+) (.*)$/.exec(text) ?? [];
  if (level !== undefined) {
    const id = (title.toLowerCase().match(/[a-z]+/g) ?? []).join('-');
    return `<h${level.length} id="${id}">${inlineOf(title)}</h${level.length}>`;
  }
  if (text.startsWith('> '))
    return `<blockquote>${inlineOf(text.replace(/^> /gm, ''))}</blockquote>`;
  if (!text.startsWith('- ')) return text === '' ? '' : `<p>${inlineOf(text)}</p>`;
  const items = text.split(/^- /m).slice(1);
  return `<ul>${items.map((item) => `<li>${inlineOf(item)}</li>`).join('')}</ul>`;
}

/** Renders inline Markdown. Links become plain text, because the files that they point to are not served. */
function inlineOf(text: string): string {
  return escapeHtml(text)
    .replace(/\[([^\]]+)\]\([^)]+\)/g, '$1')
    .replace(/`([^`]+)`/g, '<code>$1</code>')
    .replace(/\*\*([^*]+)\*\*/g, '<strong>$1</strong>')
    .replace(/\*(\S[^*]*)\*/g, '<em>$1</em>');
}
