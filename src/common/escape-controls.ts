/** Escapes untrusted text, so that it cannot control a terminal or forge log lines. */

/** C0, DEL and C1 controls, line and paragraph separators, and bidirectional controls. */
const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/**
 * Writes control characters as the escapes of JSON: `\n`, `\u001b`. A second call changes nothing,
 * and JSON without white space keeps its meaning.
 */
export function escapeControls(line: string): string {
  return line.replace(controls, (control) =>
    control < ' '
      ? JSON.stringify(control).slice(1, -1)
      : `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Like `escapeControls`, but keeps newlines and tabs. */
export function escapeControlsInLines(text: string): string {
  return text.replace(/[^\n\t]+/g, escapeControls);
}
