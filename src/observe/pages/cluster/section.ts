/** The part of a page that shows the cluster at one moment. browser/cluster/moment-view.ts fills it. */

import { logKeys, logStyle } from '../log-style.ts';

export const momentStyle: string = `${logStyle}
#scrub { display: flex; align-items: center; gap: .8rem; margin: .4rem 0; }
#scrub input { flex: 1; min-width: 0; padding: 0; accent-color: var(--accent); }
#scrub output { min-width: 4.2rem; text-align: right; font-variant-numeric: tabular-nums; }
#moment .sides { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 0 1.5rem; }
@media (max-width: 760px) { #moment .sides { grid-template-columns: minmax(0, 1fr); } }
#moment h3 { font-size: 1rem; margin: .7rem 0 .2rem; }
#moment svg { display: block; width: 100%; }
#moment svg text { font: 12px/1 system-ui, sans-serif; fill: var(--ink); text-anchor: middle; }
#moment svg text.soft { fill: var(--soft); } #moment svg text.start { text-anchor: start; }
#moment svg text.on { fill: var(--paper); }
#moment svg text.alarm { fill: var(--down); } #moment svg text.strong { font-weight: 650; }
#moment svg text.small { font-size: 10px; }
#story { list-style: none; margin: 0; padding: 0; max-height: 19.4rem; overflow-y: auto;
  font-size: .9rem; position: relative; }
#story li { display: flex; align-items: baseline; gap: .6rem; padding: .15rem .2rem;
  overflow-wrap: anywhere; border-radius: .3rem; }
#story a { white-space: nowrap; }
#story li[aria-current] { background: var(--mark); }
#story li > div { min-width: 0; }
#story li.violation { border-left: 4px solid var(--down); }
#story li.violation span { color: var(--down); font-weight: 600; }
#story pre { margin: .3rem 0; font-size: 11px; white-space: pre-wrap; max-height: 9rem; overflow-y: auto; }
#source { font-size: .85rem; margin: .4rem 0; }
#story button { flex: none; min-width: 4.4rem; padding: 0 .4em; font-variant-numeric: tabular-nums; }
.legend b { margin-right: .3em; } .legend b.carrying { color: var(--accent); }
.legend b.cut { color: var(--down); }
.legend i.deposed { background: var(--leader); border-radius: 50%; outline: 2px solid var(--down);
  outline-offset: 1px; margin-right: .55em; }
.legend i.isolated { border: 2px dashed var(--partition); border-radius: 50%; }
`;

export const roleKeys: string = ['leader', 'follower', 'pre-candidate', 'candidate']
  .map((role) => `<span><i class="${role}"></i>${role}</span>`)
  .join('');

export const absenceKeys = `<span><i class="down"></i>down, stopped or unreachable</span>
<span><i class="paused"></i>paused</span>`;

/** Renders the time slider. `controls` is extra HTML to place beside it. */
export function timeSlider(controls = ''): string {
  return `<div id="scrub"><input type="range" aria-label="The moment that is shown"><output></output>${controls}</div>`;
}

/** The other parts of the cluster view. A page with its own layout puts all parts inside an element `#moment`. */
export const momentParts = {
  note: '<p id="source" class="soft" hidden></p>',
  picture: '<svg id="picture" role="group" aria-label="Nodes and links"></svg>',
  pictureLegend:
    `<p class="legend">${roleKeys}<span><i class="deposed"></i>deposed, but still acting as leader</span>
${absenceKeys}<span><i class="isolated"></i>cut off from every majority</span>
<span><b class="carrying">→</b>messages arrive</span>
<span><b class="cut">╌✕</b>cut: no message arrives</span><span>no line: not in use</span></p>` as string,
  events: '<ol id="story"></ol>',
  logs: '<div id="logs"></div>',
  logsLegend:
    `<p class="legend">${logKeys.terms}${logKeys.commitment}${logKeys.replaced}${logKeys.compacted}</p>` as string,
} as const;

/** Renders the cluster view's HTML skeleton. `controls` is extra HTML to place beside the time slider. */
export function momentSection(controls = ''): string {
  const { note, picture, pictureLegend, events, logs, logsLegend } = momentParts;
  return `<section id="moment">
${timeSlider(controls)}
${note}
<div class="sides">
<div><h3>Nodes and links</h3>${picture}</div>
<div><h3>What happened</h3>${events}</div>
</div>
<h3>Logs</h3>${logs}
${logsLegend}
${pictureLegend}
</section>`;
}
