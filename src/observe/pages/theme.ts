/**
 * The CSS that all pages share. Each role, term, outcome and fault kind has the same colour on every page.
 * Colours that appear side by side differ mostly in lightness, so that colour-blind users can distinguish them (checked
 * by test/observe/pages/theme.test.ts).
 */

export const theme = `
:root { color-scheme: light dark;
  --paper: #ffffff; --panel: #f5f7f9; --ink: #1c2128; --soft: #5d6773; --line: #dfe4ea;
  --accent: #1f64c8; --mark: #fff2c2; --on-bright: #12161b;
  --leader: #0f6b55; --follower: #8592a3; --pre-candidate: #e0ab0a; --candidate: #cf6a1c;
  --learner: #8460c4; --down: #c23b3b;
  --ok: #0f6b55; --fail: #c93f9b; --info: #e0562f; --missed: #6a3fd0;
  --partition: #232a35; --kill: #d3657e; --pause: #4466cc; --other-fault: #8fa3a3;
  --series-0: #1f64c8; --series-1: #0f7a60; --series-2: #b85a10; --series-3: #7d55c7;
  --series-4: #7d7200; --series-5: #b83a88; --series-6: #087a96; --series-7: #6e5546; }
@media (prefers-color-scheme: dark) { :root {
  --paper: #12161b; --panel: #1a2027; --ink: #e4e8ee; --soft: #98a2af; --line: #2b333d;
  --accent: #74a9ff; --mark: #4a3f14;
  --leader: #5cc9a0; --follower: #66758a; --pre-candidate: #f2c230; --candidate: #dc7a24;
  --learner: #ad8cf0; --down: #ec6f6f;
  --ok: #5cc9a0; --fail: #d257ae; --info: #ff6a50; --missed: #b79bff;
  --partition: #d5dde8; --kill: #b04d66; --pause: #6d84ea; --other-fault: #6a7c7c;
  --series-0: #74a9ff; --series-1: #5cc9a0; --series-2: #f09a4c; --series-3: #b79bff;
  --series-4: #d6c84a; --series-5: #ee86c4; --series-6: #58cde6; --series-7: #c4a893; } }
* { box-sizing: border-box; }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper);
  max-width: 1080px; margin: 1.5rem auto; padding: 0 1rem; }
h1 { font-size: 1.5rem; margin: .4rem 0; } h2 { font-size: 1.1rem; margin: 1.6rem 0 .3rem; }
a { color: var(--accent); } code, pre { font: 13px/1.45 ui-monospace, monospace; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
button, select, input { font: inherit; color: inherit; background: var(--panel);
  border: 1px solid var(--line); border-radius: .4em; padding: .25em .7em; }
button { cursor: pointer; } button:hover { border-color: var(--accent); }
button:disabled { opacity: .45; cursor: default; border-color: var(--line); }
nav.pages { display: flex; flex-wrap: wrap; gap: .2rem 1rem; font-size: .9rem; }
nav.pages [aria-current] { color: var(--ink); font-weight: 600; text-decoration: none; }
.soft { color: var(--soft); }
.verdict { padding: .1em .6em; border-radius: .4em; color: var(--paper); font-size: .8em; }
.verdict.valid { background: var(--ok); } .verdict.invalid { background: var(--down); }
.verdict.unknown { background: var(--soft); }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: .8rem;
  margin: 1rem 0; }
.tiles > div { background: var(--panel); border-radius: .5rem; padding: .6rem .8rem;
  color: var(--soft); font-size: .85rem; }
.tiles strong { display: block; color: var(--ink); font-size: 1.35rem; font-weight: 600;
  font-variant-numeric: tabular-nums; }
/* Scroll shadows. A background that scrolls with the content hides each shadow at its end of the content. */
.scroll { overflow-x: auto; --edge: color-mix(in srgb, var(--ink) 38%, transparent);
  background: linear-gradient(to right, var(--paper) 40%, transparent) left top / 2.5rem calc(100% + 2px) no-repeat local,
    linear-gradient(to left, var(--paper) 40%, transparent) right top / 2.5rem calc(100% + 2px) no-repeat local,
    linear-gradient(to right, var(--edge), transparent) left / .9rem 100% no-repeat scroll,
    linear-gradient(to left, var(--edge), transparent) right / .9rem 100% no-repeat scroll; }
.tall { max-height: 22rem; overflow-y: auto; }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { padding: .2em .9em .2em 0; text-align: right; white-space: nowrap; }
th { color: var(--soft); font-weight: 500; } tr > :first-child { text-align: left; }
.legend { display: flex; flex-wrap: wrap; gap: .2rem 1rem; color: var(--soft); font-size: .85rem; }
.legend i { display: inline-block; width: .8em; height: .8em; border-radius: 2px;
  margin-right: .35em; vertical-align: -.05em; }
.tip { position: fixed; z-index: 10; max-width: min(26rem, 90vw); pointer-events: none;
  background: var(--paper); color: var(--ink); border: 1px solid var(--line); border-radius: .4rem;
  box-shadow: 0 4px 16px rgb(0 0 0 / .18); padding: .4rem .6rem; font-size: .85rem;
  white-space: pre-wrap; overflow-wrap: anywhere; }
@media (prefers-reduced-motion: reduce) { * { transition: none; animation: none; } }
`;
