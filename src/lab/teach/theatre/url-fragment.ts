/** Parses the URL fragment: a scenario or a script, and the number of steps played. */

export type FragmentTarget =
  | { readonly kind: 'scenario'; readonly path: string; readonly step: number | null }
  | { readonly kind: 'script'; readonly text: string; readonly step: number | null };

/** Parses a theatre URL fragment. Returns null if it specifies neither a scenario nor a script. */
export function parseFragment(fragment: string): FragmentTarget | null {
  const params = new URLSearchParams(fragment.replace(/^#/, ''));
  const number = params.get('step');
  const step = number !== null && /^\d{1,6}$/.test(number) ? Number(number) : null;
  const [path, text] = [params.get('scenario'), params.get('script')];
  if (path !== null) return { kind: 'scenario', path, step };
  if (text !== null) return { kind: 'script', text, step };
  return null;
}

export function formatFragment(target: FragmentTarget): string {
  const params = new URLSearchParams(
    target.kind === 'scenario' ? { scenario: target.path } : { script: target.text.trimEnd() },
  );
  if (target.step !== null) params.set('step', String(target.step));
  return `#${params}`;
}
