/** Parses PEM (RFC 7468), the file format of certificates, keys and revocation lists, by Go's rules. */

export interface Block {
  /** The label after BEGIN, such as `CERTIFICATE`. */
  readonly label: string;
  /** The header lines before the base64 data, such as `Proc-Type: 4,ENCRYPTED`. */
  readonly headers: readonly string[];
  readonly bytes: Buffer;
}

/**
 * Extracts the PEM blocks. BEGIN and END must be on separate lines. All other text is skipped, including malformed
 * blocks. A `#` at the start of any of a block's lines therefore comments out the whole block.
 */
export function blocksIn(contents: string): Block[] {
  const blocks: Block[] = [];
  let label: string | undefined;
  let body: string[] = [];
  for (const line of linesOf(contents)) {
    if (line.includes('-----BEGIN ')) {
      label = /^-----BEGIN (.*)-----$/.exec(line)?.[1];
      body = [];
    } else if (line.startsWith('-----END ')) {
      if (label !== undefined && line === `-----END ${label}-----`) {
        blocks.push(...blockOf(label, body));
      }
      label = undefined;
    } else body.push(line);
  }
  return blocks;
}

/**
 * Splits PEM text into lines. Removes byte order marks, which some editors add, and which end up in the middle of
 * concatenated files. (Go would skip a block that follows a byte order mark.)
 */
const linesOf = (contents: string): string[] =>
  contents.replaceAll('\ufeff', '').split(/[ \t]*\r?\n|[ \t]+$/);

/** Decodes a block. Returns an empty list if its base64 is malformed. */
function blockOf(label: string, body: readonly string[]): Block[] {
  const count = [...body, ''].findIndex((line) => !line.includes(':'));
  const base64 = body
    .slice(count)
    .join('')
    .replace(/[ \t\r]/g, '');
  if (base64.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(base64)) return [];
  return [{ label, headers: body.slice(0, count), bytes: Buffer.from(base64, 'base64') }];
}

/** Whether the text has a malformed block that is not commented out with `#`. */
export function hasMalformedBlock(contents: string): boolean {
  const begun = linesOf(contents).flatMap(
    (line) => line.replace(/#.*/, '').match(/-----BEGIN /g) ?? [],
  );
  return begun.length > blocksIn(contents).length;
}

/** Whether the text ends in the middle of a PEM block, as a partly written file does. */
export function isTruncatedPem(contents: string): boolean {
  const last = linesOf(contents).findLast((line) => /-----(BEGIN |END .*-----)/.test(line));
  return last?.startsWith('-----BEGIN ') ?? false;
}

export function pemOf(label: string, bytes: Buffer, headers: readonly string[] = []): string {
  const head = headers.length > 0 ? [...headers, ''] : [];
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...head, ...lines, `-----END ${label}-----\n`].join('\n');
}
