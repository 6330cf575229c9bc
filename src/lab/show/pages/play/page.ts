/** The page of `raftwright test --play`: the cluster view, with controls for faults and requests. */

import { momentParts, momentStyle, timeSlider } from '../../../../observe/pages/cluster/section.ts';
import { renderGuide } from '../../../../observe/pages/guide.ts';
import { escapeHtml } from '../../../../observe/pages/html.ts';
import { renderPage } from '../../../../observe/pages/page.ts';
import { timelineStyle } from '../../../../observe/pages/plot-style.ts';
import { defaultKey, maxLatencyMs, maxValueLength, type PlayData } from './protocol.ts';

/**
 * In a wide window, the page has three columns: the controls, the cluster, and everything that grows during a run. So
 * no alert or request moves the picture and the logs, which fit with five nodes into a window 650 pixels high.
 */
const style = `${timelineStyle}${momentStyle}
body { max-width: 1500px; margin-top: .5rem; }
header { display: flex; flex-wrap: wrap; align-items: center; gap: 0 .6rem; } header button { flex: none; }
h1 { flex: 1 20rem; font-size: 1.3rem; overflow-wrap: anywhere; } h2 { font-size: 1rem; margin: .8rem 0 .2rem; }
#moment { display: grid; grid-template-columns: minmax(0, 1fr); gap: 0 1.3rem; align-items: start; }
#activity { display: contents; } #alerts { order: -1; }
@media (min-width: 800px) {
  #moment { grid-template-columns: 21rem minmax(0, 1fr); } #controls { grid-area: 1 / 1 / span 9; }
}
@media (min-width: 1200px) {
  #moment { grid-template-columns: 21rem minmax(0, 3fr) minmax(0, 2fr); }
  #activity { display: flex; flex-direction: column; height: max(35rem, 100vh - 3.6rem); }
  #alerts { flex: none; max-height: 30%; overflow-y: auto; }
  #requests { flex: none; max-height: 33%; overflow-y: auto; }
  #story { flex: 1; max-height: none; }
}
#moment h2 { margin-top: .5rem; } #moment .legend { margin: .3rem 0; }
#scrub { margin-bottom: 0; } #source { margin-top: .2rem; line-height: 1.3; }
fieldset { border: 0; margin: 0; padding: 0; min-width: 0; font-size: .87rem; }
fieldset p { margin: .3rem 0; } fieldset :is(button, select, input) { padding: .15em .5em; }
fieldset select { max-width: 100%; } [hidden] { display: none !important; }
button[aria-disabled=true] { opacity: .45; cursor: default; }
button.next, button.undo { border-color: var(--accent); background: var(--mark); }
#experiment { width: 100%; } #steps { margin: .3rem 0; padding-left: 1.3rem; } #steps li { margin: .2rem 0; }
#explanation { min-height: 4.5em; }
#processes { display: grid; grid-template-columns: auto repeat(3, 5.8rem); gap: .2rem; align-items: center;
  overflow-wrap: anywhere; }
.fields { display: flex; flex-wrap: wrap; gap: .3rem; align-items: center; margin: .3rem 0; }
.fields input[type=text] { width: 3.8rem; } #latency { flex: 1; padding: 0; accent-color: var(--accent); }
#persistence.alarm, #error { color: var(--down); } #error:empty { display: none; }
#requests { margin: 0; padding: 0; list-style: none; overflow-wrap: anywhere; }
#alerts, #requests, #story { font-size: .87rem; line-height: 1.35; }
#requests li { border-left: 3px solid var(--line); padding-left: .5rem; margin: .2rem 0; }
#requests li.marked { border-color: var(--pre-candidate); }
#requests li.violation { border-color: var(--down); background: color-mix(in srgb, var(--down) 10%, transparent); }
#requests li p { margin: 0; color: var(--down); }
#alerts p { border-left: 4px solid var(--down); background: var(--panel); border-radius: .3rem; margin: .3rem 0;
  padding: .3rem .7rem; white-space: pre-wrap; overflow-wrap: anywhere; }
#alerts button { padding: 0 .5em; }
#alerts p.result { --verdict: var(--candidate); border-color: var(--verdict);
  background: color-mix(in srgb, var(--verdict) 18%, var(--paper)); }
#alerts p.result.valid { --verdict: var(--ok); } #alerts p.result.invalid { --verdict: var(--down); }
#alerts p.result strong { display: block; margin-bottom: .3rem; } #alerts p:is(.valid, .invalid) strong { font-size: 1.2rem; }
#cluster { position: relative; } #live { min-width: 8rem; } #picture [data-from], #picture [data-node] { cursor: pointer; }
#moment #flights { position: absolute; pointer-events: none; }
canvas { display: block; width: 100%; }
`;

function nodeSelect(nodes: readonly string[], id: string, label: string, selected = 0): string {
  const options = nodes.map(
    (node, position) =>
      `<option${position === selected ? ' selected' : ''}>${escapeHtml(node)}</option>`,
  );
  return `<select id="${id}" aria-label="${label}">${options.join('')}</select>`;
}

function controls(nodes: readonly string[]): string {
  return `<fieldset id="controls">
<h2>Try an experiment</h2>
<select id="experiment" aria-label="Experiment"></select>
<ol id="steps"></ol>
<p id="explanation" class="soft" role="status"></p>
<h2>Faults</h2>
<div id="processes"></div>
<p id="persistence"></p>
<div class="fields">Link ${nodeSelect(nodes, 'node', 'One end of the link')} ↔ ${nodeSelect(nodes, 'peer', 'The other end of the link', 1)}
<button type="button" id="link">Cut</button><span class="soft">or click an arrow</span></div>
<label class="fields">Latency <input type="range" id="latency" min="0" max="${maxLatencyMs}" step="25" value="0">
<output id="latency-text"></output></label>
<p id="latency-help" class="soft" hidden>Dots are messages: orange for votes, green for entries, grey for others.
If a round trip exceeds the election timeout, no election can succeed.</p>
</fieldset>`;
}

function requestForm(nodes: readonly string[]): string {
  const input = (id: string, value: number): string =>
    `<label>${id} <input type="text" id="${id}" value="${value}" maxlength="${maxValueLength}" required></label>`;
  return `<fieldset>
<h2>Your requests</h2>
<form id="request">
<div class="fields"><select id="operation" aria-label="Operation"><option>write</option><option>read</option><option>cas</option></select>
to ${nodeSelect(nodes, 'target', 'Node')} <button id="send">Send</button></div>
<div class="fields">${input('key', defaultKey)} ${input('from', 1)} ${input('value', 1)}</div>
</form>
<p id="error" role="alert"></p>
</fieldset>`;
}

export function renderPlayPage(nodes: readonly string[]): string {
  const { note, picture, pictureLegend, events, logs, logsLegend } = momentParts;
  const body = `<header><h1>Connecting</h1>
<button type="button" id="heal">Heal everything</button><button type="button" id="stop">Stop and check</button></header>
<main id="moment">
${controls(nodes)}
<section id="cluster">
${timeSlider('<button type="button" id="live">Hold</button>')}
${picture}
<h2>Logs</h2>${logs}
${note}
${logsLegend}
${pictureLegend}
</section>
<section id="activity">
<div id="alerts" role="status"></div>
${requestForm(nodes)}
<ul id="requests"></ul>
<h2>What happened</h2>${events}
</section>
</main>
<h2>Roles and terms</h2>
<canvas role="img" aria-label="The role and term of each node over time"></canvas>
<noscript>This page needs JavaScript.</noscript>`;
  return renderPage({
    title: 'Play · raftwright',
    body,
    style,
    script: 'play',
    data: { guide: renderGuide() } satisfies PlayData,
    isLive: true,
  });
}
