/** The band that shows a node's role and term over time, as the timelines and the space-time diagram draw it. */

export interface BandStyle {
  /** The names of the theme's colours for the band and for its label. */
  readonly colour: string;
  readonly textColour: string;
  readonly alpha: number;
}

const pale = { textColour: 'ink', alpha: 0.4 };
const bright = { textColour: 'on-bright', alpha: 1 };

const styles: { readonly [role: string]: BandStyle } = {
  leader: { colour: 'leader', textColour: 'paper', alpha: 1 },
  learner: { colour: 'learner', textColour: 'paper', alpha: 1 },
  candidate: { colour: 'candidate', ...bright },
  'pre-candidate': { colour: 'pre-candidate', ...bright },
  preCandidate: { colour: 'pre-candidate', ...bright },
  unknown: { colour: 'line', ...pale },
  unseen: { colour: 'panel', ...pale },
};

export function bandStyleOf(role: string): BandStyle {
  return styles[role] ?? { colour: 'follower', ...pale };
}

/** The alternative labels of a band, longest first. */
export function bandLabels(role: string, term: number): string[] {
  return [`${role} · term ${term}`, `${role} t${term}`, `term ${term}`, `t${term}`, `${term}`];
}

/** The first of `texts` that fits; empty if none does. */
export function widestFitting(
  context: CanvasRenderingContext2D,
  texts: readonly string[],
  maxWidth: number,
): string {
  return texts.find((text) => context.measureText(text).width <= maxWidth) ?? '';
}
