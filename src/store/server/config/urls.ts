/** The addresses of members, as URLs and as the network takes them. */

import { plainScheme } from '../../../transport/index.ts';

/** A URL leaves out the usual port of its protocol. Port 0 stands for any free one. */
export const portOf = ({ port, protocol }: URL): number =>
  Number(port || (protocol === 'https:' ? 443 : 80));

export const hostOf = (url: string): string => `${new URL(url).hostname}:${portOf(new URL(url))}`;

export const isSecure = (url: string): boolean => new URL(url).protocol === 'https:';

/** The address for the network. Each URL says whether it has TLS. */
export const dialled = (url: string): string => `${isSecure(url) ? '' : plainScheme}${hostOf(url)}`;

/** Whether this is an address such as http://10.0.0.1:2380. */
export const isPeerUrl = (url: unknown): url is string =>
  typeof url === 'string' && /^https?:\/\/[^/?#]+:\d+$/.test(url) && URL.canParse(url);
