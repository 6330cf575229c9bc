/** Escapes untrusted text, so that it cannot control a terminal or forge log lines. */

/** C0, DEL and C1 controls, line and paragraph separators, and bidirectional controls. */
const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/**
 * Replaces control characters with JSON escapes such as `\n` and `\u001b`. The function is idempotent, and applying it
 * to compact JSON does not change the parsed value.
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
