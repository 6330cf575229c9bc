/**
 * The node page at `/node`, which shows the cluster as that node sees it. The page fetches `/recent` once, and
 * `/status` (live-status.ts) and `/metrics` every second. The HTML embeds no data, so it is identical on all nodes.
 */

import { roleKeys } from './cluster/section.ts';
import { logKeys, logStyle } from './log-style.ts';
import { renderPage } from './page.ts';
import { plotStyle, timelineStyle } from './plot-style.ts';

const roles = ['leader', 'follower', 'pre-candidate', 'candidate', 'learner', 'down'];

const style = `
body { max-width: 1180px; }
nav.pages a { min-width: 1.5rem; } nav.pages span { color: var(--soft); }
#head { display: flex; flex-wrap: wrap; align-items: baseline; gap: .1rem .8rem; }
#head h1 { margin: .2rem 0; overflow-wrap: anywhere; }
#head p { margin: 0; }
.role { color: var(--paper); border-radius: .4em; padding: .1em .6em; font-weight: 600;
  background: var(--follower); white-space: nowrap; }
${roles.map((role) => `.role.${role} { background: var(--${role}); }`).join('\n')}
.role.pre-candidate, .role.candidate { color: var(--on-bright); }
#silence { border-left: 4px solid var(--down); background: var(--panel); border-radius: .3rem;
  padding: .6rem .9rem; margin: .8rem 0; }
main.stale > section:not(#answer) { opacity: .5; }
.columns { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 6fr); gap: 0 2rem; }
@media (max-width: 760px) { .columns { grid-template-columns: minmax(0, 1fr); } }
section svg, #timeline { display: block; width: 100%; }
svg text { fill: var(--ink); font: 12px/1 system-ui, sans-serif; }
svg text.soft { fill: var(--soft); }
#sight { margin: 0; }
#explanation { list-style: none; margin: .3rem 0; padding: 0; }
#explanation li { padding: .12rem 0; overflow-wrap: anywhere; }
#explanation li.detail { padding-left: 1.2rem; color: var(--soft); font-size: .9rem; }
#checks { display: flex; flex-wrap: wrap; gap: .4rem; margin: .3rem 0; padding: 0; list-style: none; }
#checks li { border: 1px solid var(--line); border-radius: .4em; padding: .1em .6em;
  font-size: .9rem; overflow-wrap: anywhere; }
#checks li::before { content: '✓ '; color: var(--ok); font-weight: 700; }
#checks li.failed { border-color: var(--down); }
#checks li.failed::before { content: '✗ '; color: var(--down); }
.title { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between;
  gap: 0 1rem; }
.ranges button { padding: 0 .55em; font-size: .85rem; }
.ranges button[aria-pressed=true] { border-color: var(--accent); color: var(--accent); }
details { margin: .3rem 0; } summary { cursor: pointer; color: var(--soft); font-size: .9rem; }
table { font-size: .9rem; } #changes :nth-child(n + 4) { text-align: left; }
${plotStyle}${timelineStyle}${logStyle}
footer { margin: 2rem 0 1rem; font-size: .85rem; color: var(--soft); }
`;

const linkKeys = [
  ['solid var(--accent)', 'replicating'],
  ['solid var(--pre-candidate)', 'probing'],
  ['solid var(--learner)', 'sending a snapshot'],
  ['dashed var(--down)', 'unreachable'],
]
  .map(
    ([line, label]) => `<span><i style="width:1.4em;border-bottom:3px ${line}"></i>${label}</span>`,
  )
  .join('');

const body = `
<nav class="pages" id="nodes" aria-label="Nodes"></nav>
<main>
<section id="answer">
<div id="head"><h1>raftwright</h1></div>
<p id="silence" role="status">Waiting for the node’s first response.</p>
</section>
<section class="columns">
<div><h2>The cluster, as this node sees it</h2><svg id="cluster" role="img"
  aria-label="Members and their links"></svg>
<p class="legend"><span>double ring: this node</span>${linkKeys}<span>no line: unknown to this node</span><span>−3: three entries behind</span></p>
<p class="soft" id="sight"></p></div>
<div><h2>Current activity</h2><ul id="explanation"></ul>
<h2>Health</h2><ul id="checks"></ul></div>
</section>
<section><div class="title"><h2>Roles and terms</h2><div class="ranges" id="ranges"></div></div>
<canvas id="timeline" role="img" aria-label="Roles, leaders and terms over time"></canvas>
<div class="legend">${roleKeys}<span><i class="down"></i>node did not respond</span><span>other lanes: the leaders that this node followed</span></div>
<details><summary>The latest changes</summary><div class="scroll tall"><table id="changes"></table>
</div></details></section>
<section><h2>Logs</h2><div id="logs"></div>
<p class="legend">${logKeys.terms}${logKeys.commitment}${logKeys.storage}${logKeys.compacted}${logKeys.progress}
<span>a follower’s row on the leader’s page: the entries up to its match index, and the leader’s commit index</span></p>
<details><summary>As a table</summary><div class="scroll"><table id="figures"></table></div></details>
</section>
<section><h2>Rates and latencies</h2><div class="plots" id="plots"></div></section>
</main>
<footer><a href="metrics">metrics</a> · <a href="status">status</a> · <a href="health">health</a> ·
<a href="readyz?verbose">readyz</a> · <a href="livez?verbose">livez</a></footer>
<noscript>This page requires JavaScript.</noscript>
`;

export function renderLivePage(): string {
  return renderPage({
    title: 'raftwright',
    body,
    style,
    script: 'live',
    isLive: true,
  });
}
