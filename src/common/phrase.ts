/**
 * Message templates that mention settings and commands. An operator knows these as flags and etcdctl, whereas a
 * programmer who embeds the store knows them as options and `npx raftwright ctl`. A phrase keeps such mentions separate
 * from its literal text, which may contain user input, until the audience is known. `toString` renders it for
 * operators.
 *
 * ```ts
 * phrase`correct ${setting('initial-cluster')}, or run "${etcdctl} member remove ${id}"`
 * ```
 */

export interface SettingMention {
  readonly kind: 'setting';
  /** The name of the flag, without dashes. */
  readonly name: string;
  /** The flag's value. True enables a boolean flag, and null mentions the flag without a value. */
  readonly value: string | true | null;
  /** Whether the message already has a determiner, such as "its" or "the same", before the setting's name. */
  readonly hasDeterminer: boolean;
}

export type Mention =
  | SettingMention
  /** The program name at the start of a command that a message suggests. */
  | { readonly kind: 'program'; readonly name: 'etcdctl' | 'raftwright ctl' | 'raftwright' }
  | { readonly kind: 'choice'; readonly operator: Text; readonly programmer: Text };

type Part = string | Mention;

export type Text = string | Phrase;

export class Phrase {
  readonly parts: readonly Part[];

  constructor(parts: readonly Part[]) {
    this.parts = parts;
  }

  /** @param renderMention renders a mention of a setting or a command */
  render(renderMention: (mention: Mention) => string): string {
    return this.parts
      .map((part) => (typeof part === 'string' ? part : renderMention(part)))
      .join('');
  }

  toString(): string {
    return this.render(forOperator);
  }

  toJSON(): string {
    return this.toString();
  }
}

function forOperator(mention: Mention): string {
  switch (mention.kind) {
    case 'setting':
      return `--${mention.name}${typeof mention.value === 'string' ? ` ${mention.value}` : ''}`;
    case 'program':
      return mention.name;
    case 'choice':
      return String(mention.operator);
  }
}

const partsOf = (text: Text | number): readonly Part[] =>
  text instanceof Phrase ? text.parts : [String(text)];

export const phrase = (
  literals: TemplateStringsArray,
  ...inserted: readonly (Text | number)[]
): Phrase =>
  new Phrase(literals.flatMap((literal, at) => [literal, ...partsOf(inserted[at] ?? '')]));

export const joinPhrases = (texts: readonly Text[], separator = ' '): Phrase =>
  new Phrase(texts.flatMap((text, at) => [at === 0 ? '' : separator, ...partsOf(text)]));

/** Mentions a store setting in a message. `name` is the command-line flag without its leading dashes. */
export const setting = (name: string, value: SettingMention['value'] = null): Phrase =>
  new Phrase([{ kind: 'setting', name, value, hasDeterminer: false }]);

/** Like `setting`, for use where the message already has a determiner such as "its" before the setting's name. */
export const bareSetting = (name: string): Phrase =>
  new Phrase([{ kind: 'setting', name, value: null, hasDeterminer: true }]);

export const rejoinSetting: Phrase = setting('rejoin', true);

export const etcdctl: Phrase = new Phrase([{ kind: 'program', name: 'etcdctl' }]);
export const ctl: Phrase = new Phrase([{ kind: 'program', name: 'raftwright ctl' }]);
export const raftwright: Phrase = new Phrase([{ kind: 'program', name: 'raftwright' }]);

/**
 * A message with two separate wordings: one for command-line operators, and one for programmers who embed the store.
 */
export const byAudience = (choice: {
  readonly operator: Text;
  readonly programmer: Text;
}): Phrase => new Phrase([{ kind: 'choice', ...choice }]);

/** The flags that a message mentions when it is rendered for operators. */
export const settingsIn = (text: Text): string[] =>
  partsOf(text).flatMap((part) => {
    if (typeof part === 'string' || part.kind === 'program') return [];
    return part.kind === 'setting' ? part.name : settingsIn(part.operator);
  });
