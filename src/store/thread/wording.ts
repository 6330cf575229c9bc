/** Renders an embedded member's messages in terms of `startStore` options and `npx raftwright ctl`. */

import { type Mention, Phrase, type SettingMention, type Text } from '../../common/phrase.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import type { Embedding } from '../embedded/messages.ts';

/** Maps each command-line flag to the `startStore` option that normally sets it. */
const optionsByFlag: ReadonlyMap<string, string> = new Map([
  ['name', 'name'],
  ['data-dir', 'directory'],
  ['initial-cluster', 'peers'],
  ['listen-peer-urls', 'peers'],
  ['initial-advertise-peer-urls', 'peers'],
  ['listen-client-urls', 'listen'],
  ['advertise-client-urls', 'listen'],
  ['cert-file', 'tls.certFile'],
  ['peer-cert-file', 'tls.certFile'],
  ['key-file', 'tls.keyFile'],
  ['peer-key-file', 'tls.keyFile'],
  ['trusted-ca-file', 'tls.caFile'],
  ['peer-trusted-ca-file', 'tls.caFile'],
  ['backup-dir', 'backups.directory'],
  ['backup-interval', 'backups.intervalMs'],
  ['backup-keep', 'backups.keep'],
]);

function settingFor(
  { name, value, hasDeterminer }: SettingMention,
  { writtenFlags }: Embedding,
): string {
  const isWritten = writtenFlags.includes(name);
  const option = isWritten ? undefined : optionsByFlag.get(name);
  if (option !== undefined) return `${hasDeterminer ? '' : 'the '}option ${option}`;
  if (hasDeterminer || (isWritten && value === null)) return `--${name}`;
  return `flags: ['--${name}${value === true ? '' : `=${value ?? '…'}`}']`;
}

/**
 * Renders a message for a developer who embeds the store, naming `startStore` options instead of flags.
 *
 * @param endpoint the member's client URL; null if it is not serving
 */
export function renderForProgrammer(
  text: Text,
  embedding: Embedding,
  endpoint: string | null,
): string {
  const ctl = ['ctl', '--endpoints', endpoint ?? 'ENDPOINT', ...embedding.ctlFlags];
  let hasPlaceholder = false;
  const render = (it: Text): string => (it instanceof Phrase ? it.render(renderMention) : it);
  function renderMention(mention: Mention): string {
    if (mention.kind === 'setting') return settingFor(mention, embedding);
    if (mention.kind === 'choice') return render(mention.programmer);
    if (mention.name === 'raftwright') return 'npx raftwright';
    hasPlaceholder = endpoint === null;
    return `npx raftwright ${ctl.map(shellQuote).join(' ')}`;
  }
  const advice = render(text);
  return hasPlaceholder
    ? `${advice}. ENDPOINT is an address from store.endpoints of a running member`
    : advice;
}
