/**
 * Name constraints, with which a CA restricts the subject alternative names in the certificates issued under it (RFC
 * 5280, section 4.2.1.10). As in Go, constraints on the subject name are not supported.
 */

import { isIP } from 'node:net';
import { type DerValue, ensureWellFormed, optional, partsOf } from './der.ts';
import { addressText, countOf, hostOfUri, isDomain, type Names, namesOf } from './names.ts';

export interface NameConstraints {
  /** The permitted names. If the list for one type of name is empty, all names of that type are permitted. */
  readonly permitted: Names;
  readonly excluded: Names;
  /** Whether there are constraints on kinds of names that Go does not know. */
  readonly hasOthers: boolean;
  /** Whether the constraints list only DNS names and IPv4 ranges, and do not use RFC 5280's `minimum` or `maximum`. */
  readonly isSimple: boolean;
}

export function nameConstraintsOf(extension: DerValue): NameConstraints {
  const parts = partsOf(extension);
  let hasDistances = false;
  const [first = [], second = []] = [0xa0, 0xa1].map((tag) => {
    const list = optional(parts, tag);
    return (list ? partsOf(list, tag) : []).map((subtree) => {
      const [base, ...distances] = partsOf(subtree);
      hasDistances ||= distances.length > 0;
      ensureWellFormed(base !== undefined);
      return base;
    });
  });
  const [permitted, excluded] = [namesOf(first), namesOf(second)];
  const count = first.length + second.length;
  ensureWellFormed(parts.length === 0 && count > 0 && [permitted, excluded].every(areConstraints));
  const { hosts, addresses } = namesOf([...first, ...second]);
  const ipv4Ranges = addresses.filter((range) => range.length === 8);
  return {
    permitted,
    excluded,
    hasOthers: countOf(permitted) + countOf(excluded) < count,
    isSimple: !hasDistances && hosts.length + ipv4Ranges.length === count,
  };
}

function areConstraints({ hosts, addresses, emails, uris }: Names): boolean {
  const isSuffix = (text: string): boolean => isDomain(text.replace(/^\.(?=.)/, ''));
  const isRange = (range: Buffer): boolean => {
    const mask = range.toString('hex', range.length / 2);
    return [8, 32].includes(range.length) && /^f*[8ce]?0*$/.test(mask);
  };
  return (
    hosts.every(isSuffix) &&
    addresses.every(isRange) &&
    emails.every((it) => (it.includes('@') ? domainOfEmail(it) !== null : isSuffix(it))) &&
    uris.every((it) => isSuffix(it) && isIP(it) === 0)
  );
}

/** Returns the domain of an email address, or null if the address is malformed or its local part needs quoting. */
function domainOfEmail(email: string): string | null {
  const [, local = '', domain = ''] = /^([\w!#-'*+\--/=?^`{-~]+)@(.*)$/.exec(email) ?? [];
  return local !== '' && isDomain(local) && isDomain(domain) ? domain : null;
}

/**
 * Whether a domain name matches a constraint. `example.org` matches that domain and its subdomains, `.example.org`
 * matches only the subdomains, and an empty constraint matches every name.
 */
function covers(constraint: string, name: string): boolean {
  const [suffix, lower] = [constraint.toLowerCase(), name.toLowerCase()];
  return lower === suffix || lower.endsWith(suffix.replace(/^(?=[^.])/, '.'));
}

/** The first of these names that the constraints do not allow, or null. */
export function forbiddenName(names: Names, constraints: NameConstraints): string | null {
  const { permitted, excluded } = constraints;
  const allowsDomain = (kind: 'hosts' | 'uris' | 'emails', name: string, email = ''): boolean => {
    const matches = (it: string): boolean =>
      kind === 'emails' && it.includes('@') ? isSameEmail(it, email) : covers(it, name);
    // Reject a wildcard name if it would cover an excluded name.
    const overlaps = (it: string): boolean =>
      name.startsWith('*') && parentOf(it) !== '' && parentOf(it) === parentOf(name);
    const isPermitted = permitted[kind].length === 0 || permitted[kind].some(matches);
    return (
      isDomain(name) && isPermitted && !excluded[kind].some((it) => matches(it) || overlaps(it))
    );
  };
  const allowsUri = (uri: string): boolean => {
    const host = hostOfUri(uri) ?? '';
    return /^[^[]/.test(host) && isIP(host) === 0 && allowsDomain('uris', host);
  };
  const allowsEmail = (email: string): boolean => {
    const domain = domainOfEmail(email);
    return domain !== null && allowsDomain('emails', domain, email);
  };
  const allowsAddress = (address: Buffer): boolean => {
    const contains = (range: Buffer): boolean => isInRange(address, range);
    const isPermitted = permitted.addresses.length === 0 || permitted.addresses.some(contains);
    return isPermitted && !excluded.addresses.some(contains);
  };
  const address = names.addresses.find((it) => !allowsAddress(it));
  return (
    (address && addressText(address)) ??
    names.hosts.find((host) => !allowsDomain('hosts', host)) ??
    names.uris.find((uri) => !allowsUri(uri)) ??
    names.emails.find((email) => !allowsEmail(email)) ??
    null
  );
}

const parentOf = (name: string): string => name.toLowerCase().replace(/^[^.]*/, '');

function isSameEmail(one: string, other: string): boolean {
  const [first, second] = [one, other].map((it) => it.replace(/@.*/, (end) => end.toLowerCase()));
  return first === second;
}

function isInRange(address: Buffer, range: Buffer): boolean {
  const { length } = address;
  const differs = (byte: number, at: number): boolean =>
    ((byte ^ range.readUint8(at)) & range.readUint8(length + at)) !== 0;
  // In Go, an IPv4-mapped IPv6 address matches only ranges that begin with such an address.
  return (
    range.length === 2 * length &&
    isIP(addressText(address)) === isIP(addressText(range.subarray(0, length))) &&
    !address.some(differs)
  );
}
