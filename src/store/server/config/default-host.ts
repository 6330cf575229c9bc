import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

/** This machine's IPv4 address on its default route. 127.0.0.1 if it has none, or it cannot be determined. */
export function defaultHost(): string {
  try {
    const routes = readFileSync('/proc/net/route', 'utf8');
    const [, device = ''] = /^(\S+)\t0{8}\t/m.exec(routes) ?? [];
    const found = networkInterfaces()[device]?.find(({ family }) => family === 'IPv4');
    return found?.address ?? '127.0.0.1';
  } catch {
    return '127.0.0.1';
  }
}
