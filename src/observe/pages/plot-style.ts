/** The look of the plots that browser/live/plots.ts draws. */

export const plotStyle = `
.plots { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(16rem, 100%), 1fr));
  gap: .8rem; margin-top: .6rem; }
.plot { background: var(--panel); border-radius: .5rem; padding: .55rem .7rem .3rem; min-width: 0;
  display: flex; flex-direction: column; }
.plot svg { display: block; width: 100%; margin-top: auto; }
.plot svg text { fill: var(--soft); font: 11px/1 system-ui, sans-serif; }
.plot h3 { margin: 0; font-size: .9rem; font-weight: 500; color: var(--soft); }
.plot p { margin: 0; display: flex; flex-wrap: wrap; gap: 0 .9rem; align-items: baseline;
  font-size: .85rem; color: var(--soft); min-height: 1.7rem; }
.plot strong { color: var(--ink); font-size: 1.05rem; font-weight: 600;
  font-variant-numeric: tabular-nums; }
.plot i { display: inline-block; width: .7em; height: .7em; border-radius: 2px; margin-right: .35em; }
`;
