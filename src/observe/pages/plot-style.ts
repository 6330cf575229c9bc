/** The CSS of the plots that browser/live/plots.ts draws. */
export const plotStyle = `
.plots { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(16rem, 100%), 1fr));
  gap: .8rem; margin-top: .6rem; }
.plot { background: var(--panel); border-radius: .5rem; padding: .55rem .7rem .3rem; min-width: 0;
  display: flex; flex-direction: column; }
.plot canvas { display: block; width: 100%; margin-top: auto; }
.plot h3 { margin: 0; font-size: .9rem; font-weight: 500; color: var(--soft); }
.plot p { margin: 0; display: flex; flex-wrap: wrap; gap: 0 .9rem; align-items: baseline;
  font-size: .85rem; color: var(--soft); min-height: 1.7rem; }
.plot strong { color: var(--ink); font-size: 1.05rem; font-weight: 600;
  font-variant-numeric: tabular-nums; }
.plot i { display: inline-block; width: .7em; height: .7em; border-radius: 2px; margin-right: .35em; }
`;

/** The CSS for the legends and colour swatches of the plots in browser/plots. */
export const timelineStyle = `
.swatch { display: inline-block; width: .8em; height: .8em; border-radius: 2px; margin-right: .4em; }
.swatch.partition { background: var(--partition); } .swatch.kill { background: var(--kill); }
.swatch.pause { background: var(--pause); } .swatch.other-fault { background: var(--other-fault); }
.legend i.leader { background: var(--leader); } .legend i.follower { background: var(--follower); opacity: .5; }
.legend i.candidate { background: var(--candidate); }
.legend i.pre-candidate { background: var(--pre-candidate); }
.legend i.learner { background: var(--learner); }
.legend i.down { border: 1px solid var(--down); background: repeating-linear-gradient(135deg,
  var(--down) 0 1px, transparent 1px 4px); }
.legend i.paused { border: 1px solid var(--pause); background: repeating-linear-gradient(135deg,
  var(--pause) 0 2px, transparent 2px 4px); }
.legend i.cut-off { width: 1.4em; height: 0; border-top: .25em dashed var(--partition);
  border-radius: 0; vertical-align: .15em; }
.legend i.line { width: 1.4em; height: 0; border-top: .2em solid; border-radius: 0; vertical-align: .2em; }
.crosshair, .moment { position: absolute; top: 0; bottom: 0; left: 0; width: 0; pointer-events: none;
  border-left: 1px dashed var(--soft); }
.moment { border-left: 2px solid var(--accent); }
`;
