/** Puts the `expect` commands of a script into words. */

/** Each pattern follows the names of the nodes. */
const aboutNodes: readonly (readonly [RegExp, string])[] = [
  [/^(leader|follower|candidate|halted|down)$/, '$1'],
  [/^preCandidate$/, 'pre-candidate'],
  [/^term (\d+)$/, 'in term $1'],
  [/^vote (\S+)$/, 'voted for $1'],
  [/^votes (.+)$/, 'has the votes of $1'],
  [/^pending (\d+)$/, '$1 writes pending'],
  [/^follows (\S+)$/, 'following $1'],
  [/^log empty$/, 'the log is empty'],
  [/^log (.+)$/, 'the log has entries of the terms $1'],
  [/^entries (.+)$/, 'the log is $1 (index@term)'],
  [/^last (\d+)$/, 'the log ends at index $1'],
  [/^first (\d+)$/, 'the log begins at index $1'],
  [/^durable (\d+)$/, 'the log is on disk up to index $1'],
  [/^commit (\d+)$/, 'the commit index is $1'],
  [/^snapshot (\d+)$/, 'the snapshot ends at index $1'],
  [/^applied (.+)$/, 'applied $1'],
  [/^reads (\d+)$/, 'pending reads: $1'],
  [/^membership (.+)$/, 'the membership is $1'],
  [/^ignored (\S+) (\S+)$/, 'ignored the last $1 ($2)'],
  [/^peer (\S+) (.+)$/, 'the progress of $1 is $2'],
];

const aboutCluster: readonly (readonly [RegExp, string])[] = [
  [/^leaders none$/, 'no node is a leader'],
  [/^leaders (.+)$/, 'leading: $1'],
  [/^request (\S+) undecided$/, 'the request $1 is pending'],
  [/^request (\S+) applied (\d+)$/, 'the request $1 took effect at index $2'],
  [/^request (\S+) ready (\d+)$/, 'the read $1 may be served at index $2'],
  [/^request (\S+) refused (\S+)$/, 'the request $1 was refused ($2)'],
  [/^no message ?(.*)$/, 'no such message is in flight: $1'],
  [/^message (.+)$/, 'in flight: $1'],
  [/^count 0$/, 'no message was sent'],
  [/^count (\d+) (.+)$/, 'sent $1 times: $2'],
];

/** @param text the command without the word `expect`. It is returned unchanged if it has no wording */
export function describeExpectation(text: string): string {
  const cluster = reword(text, aboutCluster);
  if (cluster !== null) return cluster;
  const isOnDisk = text.startsWith('disk ');
  const words = text.split(/\s+/).slice(isOnDisk ? 1 : 0);
  for (let count = 1; count < words.length; count++) {
    const fact = reword(words.slice(count).join(' '), aboutNodes);
    if (fact !== null)
      return `${words.slice(0, count).join(', ')}${isOnDisk ? ' on disk' : ''}: ${fact}`;
  }
  return text;
}

function reword(text: string, wordings: typeof aboutNodes): string | null {
  const wording = wordings.find(([pattern]) => pattern.test(text));
  return wording === undefined ? null : text.replace(...wording);
}
