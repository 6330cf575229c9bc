/**
 * Renders the theatre, an HTML page that runs the Raft core in the browser and lets the user control a cluster step by
 * step. Its script is src/lab/teach/theatre/main.ts. The generated file is committed in docs/learn/theatre/.
 */

import { logKeys } from '../../../observe/pages/log-style.ts';
import { renderPage } from '../../../observe/pages/page.ts';
import { theatreStyle } from './theatre-style.ts';

/** A scenario embedded in the page. */
export interface TheatreScenario {
  /** The path relative to the scenario directory. */
  readonly path: string;
  /** The scenario script without its recorded trace output, which the page recomputes. */
  readonly text: string;
}

export function renderTheatre(scenarios: readonly TheatreScenario[]): string {
  return renderPage({
    title: 'Raft theatre',
    body,
    style: theatreStyle,
    script: 'theatre',
    data: scenarios,
  });
}

const body = `
<header class="top">
  <h1>Raft theatre</h1>
  <p class="soft">This page runs raftwright's actual Raft core. You control the network, the clocks
    and the disks.</p>
  <div class="buttons">
    <button type="button" id="do-choose">Scenarios</button>
    <button type="button" id="do-free">Free play</button>
    <button type="button" id="do-share">Script and link</button>
  </div>
</header>
<main>
  <div class="play">
    <section class="cluster-view" aria-label="The cluster">
      <svg id="cluster-view" role="group" aria-label="Nodes, links and messages"></svg>
      <ul id="requests" aria-label="Client requests"></ul>
      <p id="members"></p>
      <p id="judge" role="status"></p>
      <p id="notice" role="status"></p>
    </section>
    <div class="tools" role="group" aria-label="Time and network">
      <button type="button" id="do-tick" title="Advance the clock of every node by one tick">Tick all</button>
      <button type="button" id="do-wait" title="Advance time until a node acts">Until something happens</button>
      <button type="button" id="do-deliver" title="Deliver the messages in flight, but not their responses">Deliver</button>
      <button type="button" id="do-settle" title="Deliver messages and responses until none is in flight">Deliver all</button>
      <span class="gap"></span>
      <button type="button" id="do-scissors" aria-pressed="false" title="Drag across links to cut them">✂ Cut</button>
      <button type="button" id="do-split" title="Partition the network">Split …</button>
      <button type="button" id="do-heal">Heal all</button>
    </div>
    <section class="logs" aria-label="Logs"><div id="logs" class="scroll" tabindex="0"></div>
      <details class="key"><summary>Legend</summary>
        <p class="legend">
          <span>Colours show the terms of entries and messages. Click an entry to see why it is, or is
            not, committed.</span>
          ${logKeys.commitment}${logKeys.storage}${logKeys.membership}${logKeys.compacted}${logKeys.progress}
          <span><i class="ring"></i>the ring around a node counts down until its election timer, or a
            leader's heartbeat, is due</span>
          <span><i class="hatched"></i>down, or halted</span>
        </p>
      </details>
    </section>
  </div>
  <div class="words">
  <section id="card" aria-label="Narration"></section>
  <section class="side" aria-label="Details">
    <div role="tablist" aria-label="Details">
      <button type="button" role="tab" id="tab-script" aria-controls="script" aria-selected="true">Trace</button>
      <button type="button" role="tab" id="tab-node" aria-controls="node" aria-selected="false" tabindex="-1">Node</button>
      <button type="button" role="tab" id="tab-messages" aria-controls="messages" aria-selected="false" tabindex="-1">In flight</button>
    </div>
    <div id="script" role="tabpanel" aria-labelledby="tab-script" tabindex="0"></div>
    <div id="node" role="tabpanel" aria-labelledby="tab-node" hidden></div>
    <div id="messages" role="tabpanel" aria-labelledby="tab-messages" hidden></div>
  </section>
  </div>
</main>
<footer class="transport" role="group" aria-label="Steps">
  <button type="button" id="do-start" aria-label="Go to the first step" title="Go to the first step (Home)">|◀</button>
  <button type="button" id="do-back" title="One step back (←)">◀ Back</button>
  <button type="button" id="do-next" class="first" title="One step forward (→)">Next ▶</button>
  <button type="button" id="do-play" title="Play automatically (space)">Play</button>
  <select id="pace" aria-label="Playback speed"><option>slow</option><option selected>normal</option><option>fast</option></select>
  <input type="range" id="slider" min="1" max="1" step="1" aria-label="Step">
  <output id="count"></output>
</footer>
<dialog id="dialog" aria-label="Dialog"></dialog>
`;
