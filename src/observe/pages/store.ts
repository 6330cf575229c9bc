/**
 * The store's web page: cluster diagnosis, members, metrics, space usage, keys and leases. Each member serves it at `/`
 * on its client port. The page is an ordinary, read-only client of that member.
 */

import { renderPage } from './page.ts';
import { plotStyle } from './plot-style.ts';

const style = `
[hidden] { display: none !important; }
#verdict, #login { border-left: 6px solid var(--tone, var(--soft)); background: var(--panel);
  border-radius: .3rem; padding: .6rem .9rem; margin: .8rem 0; overflow-wrap: anywhere; }
#verdict h2 { margin: 0; font-size: 1.3rem; color: var(--tone); } #verdict p { margin: 0; }
#verdict.broken { background: color-mix(in srgb, var(--down) 14%, var(--paper)); }
#verdict a { margin-left: .5em; }
#verdict ul { list-style: none; margin: 0; padding: 0; }
#verdict li { border-top: 1px solid color-mix(in srgb, var(--ink) 15%, transparent);
  margin-top: .5rem; padding-top: .5rem; }
#verdict li strong::before { content: '● '; color: var(--tone); }
.well { --tone: var(--ok); } .attention { --tone: var(--candidate); } .broken { --tone: var(--down); }
.note, .unknown { --tone: var(--soft); } #login { --tone: var(--accent); }
.stale #tiles, .stale #plots, .stale table:not(#members) { opacity: .45; }
[aria-busy=true] > h2::after { content: ' (loading …)'; color: var(--soft); font-weight: 400; }
form { display: flex; flex-wrap: wrap; gap: .5rem; align-items: center; }
[role=alert] { color: var(--down); } p:empty, section:has(#members:empty, #round-trips:empty) { display: none; }
.state { color: var(--tone); font-weight: 600; }
.state.broken { color: var(--paper); background: var(--down); border-radius: .4em; padding: .1em .5em; }
.leader { color: var(--leader); font-weight: 600; }
.title { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; gap: 0 1rem; }
.title button { font-size: .85rem; }
td, th { text-align: left; vertical-align: top; }
#keys, #space { width: 100%; }
#keys tr > :nth-child(n + 3), #space tr > :nth-child(n + 3) { text-align: right; }
#keys td:nth-child(2) { max-width: 24rem; overflow: hidden; text-overflow: ellipsis; }
.name { display: block; min-width: 7rem; max-width: 32rem; white-space: pre-wrap; overflow-wrap: anywhere; }
h2 code { overflow-wrap: anywhere; }
td pre { margin: 0; min-width: 12rem; white-space: pre-wrap; overflow-wrap: anywhere; max-height: 16rem; overflow: auto; }
#space tr > :nth-child(2) { width: 35%; min-width: 3.5rem; }
.bar { display: flex; height: .8em; margin-top: .4em; background: var(--panel); }
.present { background: var(--accent); } .earlier { background: var(--candidate); }
#path { display: flex; flex-wrap: wrap; gap: .2rem .5rem; margin: .4rem 0; overflow-wrap: anywhere; }
.pager { display: flex; gap: 1rem; margin: .4rem 0; }
#search { margin: .4rem 0; } #prefix { width: min(24rem, 45vw); }
footer { margin: 2rem 0 1rem; font-size: .85rem; }
@media (max-width: 600px) { table { font-size: .85rem; } th, td { padding-right: .6em; }
  .tiles { grid-template-columns: 1fr 1fr; } #members .name { min-width: 3rem; }
  #space tr > :nth-child(2) { width: 3.5rem; } #space tr > :is(:nth-child(4), :nth-child(5)) { display: none; } }
${plotStyle}`;

const body = `
<h1>raftwright store</h1>
<section id="verdict" class="unknown" role="status"><p>Waiting for the member’s first response.</p></section>
<form id="login" hidden><label>User <input id="user" autocomplete="username" required></label>
<label>Password <input id="password" type="password" autocomplete="current-password"></label>
<button>Log in</button> <span id="fault" role="alert"></span></form>
<main>
<section><h2>Members</h2><div class="scroll"><table id="members"></table></div></section>
<section><h2>Round trips</h2><div class="scroll"><table id="round-trips"></table></div></section>
<section><h2>At this member</h2><div class="tiles" id="tiles"></div><div class="plots" id="plots"></div></section>
<section><div class="title"><h2>Space</h2><button id="measure">Measure again</button></div>
<p class="soft" id="measured"></p><p id="space-refusal" role="alert"></p>
<div class="scroll"><table id="space"></table></div>
<div class="legend" id="space-legend" hidden><span><i class="present"></i>current versions</span>
<span><i class="earlier"></i>history, which a compaction frees</span></div></section>
<section id="browser"><h2>Keys</h2>
<form id="search"><label>Prefix <input id="prefix" spellcheck="false"></label>
<button>Show</button></form>
<nav id="path" aria-label="Folders"></nav><p id="refusal" role="alert"></p>
<div id="history" hidden><h2>History of <code id="name"></code></h2>
<div class="scroll tall"><table id="versions"></table></div><p class="soft" id="more-versions"></p></div>
<nav class="pager" id="pages" aria-label="Pages"></nav>
<div class="scroll"><table id="keys"></table></div>
<nav class="pager" id="pages-below" aria-label="Pages, below the keys"></nav></section>
<section><h2>Leases</h2><div class="scroll"><table id="leases"></table></div>
<p class="soft" id="more-leases"></p></section>
</main>
<footer class="soft"><a href="metrics">metrics</a> · <a href="health">health</a> ·
<a href="readyz?verbose">readyz</a> · <a href="version">version</a></footer>
<noscript>This page requires JavaScript.</noscript>
`;

export function renderStorePage(): string {
  return renderPage({
    title: 'raftwright store',
    body,
    style,
    script: 'store',
    isLive: true,
  });
}
