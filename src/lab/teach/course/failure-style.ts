/** The styles of a failure's diagram. */

export const failureStyle = `
body { max-width: 1600px; }
p { margin: .3rem 0; max-width: 64rem; }
#cluster { max-width: 72rem; }
.fact { display: grid; grid-template-columns: 6.2rem minmax(0, 1fr); gap: .5rem; margin: .15rem 0;
  white-space: pre-wrap; overflow-wrap: anywhere; }
.fact > span { color: var(--soft); }
.steps { --width: calc(var(--lanes) * 7.75rem); font-size: .85rem; margin-bottom: 2rem;
  min-width: calc(var(--width) + 30rem); }
.row { display: grid; grid-template-columns: var(--width) 2rem 4.6rem 5.4rem minmax(0, 1fr);
  column-gap: .4rem; }
.row:nth-child(even) { background: var(--panel); }
.row > span { align-self: end; padding: .2rem 0; overflow-wrap: anywhere; }
.row > span:nth-of-type(-n + 2) { color: var(--soft); text-align: right; }
.row > span:nth-of-type(3) { padding-left: .4rem; }
.event > span:last-child { font-weight: 600; }
.head { position: sticky; top: 0; z-index: 2; background: var(--paper); font-weight: 600;
  border-bottom: 1px solid var(--line); }
.lanes { display: grid; grid-template: 1fr auto / repeat(calc(2 * var(--lanes)), minmax(0, 1fr));
  text-align: center; }
.line, .bar { grid-row: 1 / 3; justify-self: center; width: 1px; background: var(--soft); opacity: .4; }
.bar { width: 7px; background: var(--role, transparent); opacity: 1; }
.label { grid-row: 1; place-self: start center; padding: .1rem .4rem; border-radius: .3rem;
  font-size: 11px; line-height: 1.2; overflow-wrap: anywhere; background: var(--paper);
  border: 2px solid var(--role, var(--line)); z-index: 1; }
.leader { --role: var(--leader); } .follower { --role: var(--follower); }
.candidate { --role: var(--candidate); } .pre-candidate { --role: var(--pre-candidate); }
.down { --role: var(--down); }
.arrow { grid-row: 2; position: relative; margin: .1rem 4px .55rem; padding: 0 8px 2px; font-size: 11px;
  white-space: nowrap; color: var(--accent); }
.right, .left { border-bottom: 2px solid; }
.right { text-align: left; } .left { text-align: right; }
.right::after, .left::after { content: ""; position: absolute; bottom: -6px;
  border: 5px solid transparent; }
.right::after { right: -1px; border-right: 0; border-left: 9px solid; }
.left::after { left: -1px; border-left: 0; border-right: 9px solid; }
.sent, .arrives { border-bottom-style: dashed; }
.lost { color: var(--down); }
.lost::after { content: "×"; border: 0; bottom: -10px; font: 700 18px/1 system-ui, sans-serif; }
.right:is(.lost, .sent) { margin-right: 14px; } .left:is(.lost, .sent) { margin-left: 14px; }
.broken { max-width: none; margin: 0; border-top: 3px solid var(--down); color: var(--down); }
`;
