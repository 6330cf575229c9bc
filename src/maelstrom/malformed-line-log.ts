/** Logs malformed input lines, up to a limit. */

/** The maximum number of malformed lines to log. */
const maxLogged = 1000;

export class MalformedLineLog {
  readonly #log: (line: string) => void;
  #count = 0;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  record(problem: string, text: string): void {
    this.#count++;
    if (this.#count <= maxLogged) {
      this.#log(`malformed line ignored (${problem}): ${abbreviate(text)}`);
    }
    if (this.#count === maxLogged) this.#log('further malformed lines are not logged');
  }
}

/** Truncates a string to fit in a log line. */
export function abbreviate(text: string): string {
  return text.length <= 120 ? text : `${text.slice(0, 120)}…`;
}
