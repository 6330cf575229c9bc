/** The style and the legend of the table of logs that browser/parts/logs.ts draws. */

import { logMarginPx, logNameWidthPx } from './shown-log.ts';

/** A page may set `--entry-height`, and `--entry-width` for columns without a width of their own. */
export const logStyle: string = `
.log-table { display: grid; gap: 2px; font-size: 12px; line-height: 1.05; }
.log-row { display: grid; align-items: center; padding-block: 3px;
  grid-template-columns: ${logNameWidthPx}px var(--columns) ${logMarginPx}px; }
.log-row > * { grid-row: 1; white-space: nowrap; }
.log-row:is(.head, .marks) { padding: 0; color: var(--soft); font-size: 10.5px; text-align: center; }
.log-row.marks { height: 11px; margin-top: -3px; }
.peer { text-align: left; } .peer.match { justify-self: end; margin-right: 5px; } .peer.next { margin-left: 5px; }
.log-node { position: sticky; left: 0; z-index: 2; background: var(--paper); display: flex; gap: 4px;
  align-items: center; align-self: stretch; overflow: hidden; grid-column: 1; margin-right: 2px; }
.log-node b { font-size: 13px; } .log-node small { font-size: 10.5px; color: var(--soft); }
.log-row.selected .log-node b { color: var(--accent); }
.log-node i { width: 9px; height: 9px; border-radius: 50%; flex: none; border: 1px dashed var(--soft); }
${['leader', 'follower', 'pre-candidate', 'candidate', 'learner']
  .map((role) => `.log-node i.${role} { border: 0; background: var(--${role}); }`)
  .join('\n')}
.log-node i:is(.down, .halted, .stopped, .unreachable, .paused) { border: 0;
  background: repeating-linear-gradient(45deg, var(--hatch, var(--down)) 0 2px, transparent 2px 4px); }
.log-node i.paused { --hatch: var(--pause); }
.cell { height: var(--entry-height, 19px); margin-inline: 1px; border: 1.5px dashed var(--term); border-radius: 3px;
  background: color-mix(in srgb, var(--term) 20%, var(--paper)); color: var(--ink); text-align: center;
  display: flex; flex-direction: column; justify-content: center; overflow: hidden; }
.cell b { font-weight: 600; overflow: hidden; text-overflow: ellipsis; } .cell small { font-size: 10.5px; }
.cell.committed { background: var(--term); color: var(--paper); border-style: solid; }
.cell.applied { padding-bottom: 2px; box-shadow: inset 0 -2px 0 var(--ink), inset 0 -3px 0 var(--paper); }
.cell.not-durable { border-style: dotted; background: none; color: var(--ink); }
.cell.noop b { font-weight: 400; font-style: italic; }
.cell.membership { border-radius: .7rem; } .cell.membership b { font-size: 10.5px; font-weight: 400; }
.cell.compacted { background: var(--line); border: 0; } .cell.compacted b { font-weight: 400; }
.cell.marked { outline: 3px solid var(--pre-candidate); z-index: 1; }
.log-row.down .cell { opacity: .55; }
.commit-index { justify-self: end; width: 3px; height: calc(var(--entry-height, 19px) + 6px); margin: -3px -1.5px;
  background: var(--ink); z-index: 1; }
.log-row .replaced { align-self: end; height: 3px; margin-bottom: -4px; background: var(--down); }
.legend .cell { --term: var(--series-1); display: inline-block; width: 1.3em; height: 1em; margin: 0 .35em 0 0;
  vertical-align: -.15em; }
.legend .cell.replaced { border: 0; border-bottom: 3px solid var(--down); border-radius: 0; background: none; }
`;

const key = (classes: string, meaning: string): string =>
  `<span><span class="cell ${classes}"></span>${meaning}</span>`;

/** The items of a legend. A page lists those that its logs can show. */
export const logKeys = {
  terms: '<span>colours and numbers are terms; t2 × 40 is forty entries of term 2</span>',
  commitment:
    `${key('committed', 'committed')}${key('', 'not known to be committed')}<span><b>┃</b> commit index</span>` as string,
  storage: (key('not-durable', 'not on disk yet') + key('committed applied', 'applied')) as string,
  membership: key('membership', 'a change of the membership') as string,
  replaced: key('replaced', 'replaced by a leader’s entries') as string,
  compacted: key('compacted', 'older terms, a snapshot, or unknown') as string,
  progress: '<span><b>▲ △</b> the leader’s match index and next index for a follower</span>',
} as const;
