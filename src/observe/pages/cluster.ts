/**
 * The cluster overview page, which every node serves at `/`. Its script polls `/cluster` (cluster/response-header.ts).
 * The HTML embeds no data, so it is identical on all nodes.
 */

import { absenceKeys, momentSection, momentStyle, roleKeys } from './cluster/section.ts';
import { renderPage } from './page.ts';
import { timelineStyle } from './plot-style.ts';

const style = `${timelineStyle}${momentStyle}
body { max-width: 1180px; margin-top: 1rem; } h1 { overflow-wrap: anywhere; }
#silence { border-left: 4px solid var(--down); background: var(--panel); border-radius: .3rem;
  padding: .6rem .9rem; margin: .8rem 0; }
header { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; gap: 0 1rem; }
#rate { font-size: 1.15rem; font-variant-numeric: tabular-nums; }
#live { min-width: 8rem; }
#time { position: relative; } #time .legend { margin: .15rem 0 .3rem; }
#time h2 { font-size: 1rem; margin: 1rem 0 0; }
canvas { display: block; width: 100%; cursor: crosshair; }
footer { margin: 2rem 0 1rem; font-size: .85rem; color: var(--soft); }
`;

const body = `
<nav class="pages" id="nodes" aria-label="Pages"></nav>
<header><h1>raftwright</h1><span id="rate" title="Replies of all nodes, averaged over three seconds"></span></header>
<p id="silence" role="status">Waiting for the first response.</p>
<main hidden>
${momentSection('<button type="button" id="live">Hold</button>')}
<div id="time">
<h2>Roles and terms</h2>
<p class="legend">${roleKeys}${absenceKeys}<span><i class="cut-off"></i>cut off from every majority</span>
<span>numbers are terms; a click shows that moment above</span></p>
<canvas data-plot="lanes" role="img" aria-label="The role and term of each node over time"></canvas>
<div id="graphs"></div>
<div class="moment" hidden></div>
</div>
<h2>Replies so far</h2>
<div class="tiles" id="answers"></div>
<p class="soft">A negative reply is a cas mismatch or a missing key. Maelstrom counts it as <code>:fail</code>,
together with “failed”, and “unknown” as <code>:info</code>. Maelstrom also counts the requests that no node
answered.</p>
</main>
<footer>This node: <a href="node">details</a> · <a href="metrics">metrics</a> ·
<a href="status">status</a> · <a href="health">health</a></footer>
<noscript>This page requires JavaScript.</noscript>
`;

export function renderClusterPage(): string {
  return renderPage({
    title: 'raftwright',
    body,
    style,
    script: 'cluster',
    isLive: true,
    otherServers: 'http://127.0.0.1:*',
  });
}
