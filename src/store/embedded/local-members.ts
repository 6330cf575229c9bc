/** Builds each member's flags for a cluster on 127.0.0.1. Used by `startCluster` and `raftwright serve --local`. */

import { join } from 'node:path';

export interface LocalLayout {
  readonly size: number;
  /** The parent directory. Each member gets a subdirectory named after it. */
  readonly directory: string;
  readonly hasClientTls: boolean;
  readonly hasPeerTls: boolean;
  /** Whether members connect through Unix sockets in `directory`, instead of their peer ports. */
  readonly hasPeerSockets?: boolean;
  /** Returns a member's client and peer ports. Members are numbered from 1. */
  readonly portsOf: (member: number) => { readonly client: number; readonly peer: number };
}

export interface LocalMember {
  readonly name: string;
  /** The member's client URL. */
  readonly endpoint: string;
  readonly flags: readonly string[];
}

export function localMembers(layout: LocalLayout): LocalMember[] {
  const url = (hasTls: boolean, port: number): string =>
    `${hasTls ? 'https' : 'http'}://127.0.0.1:${port}`;
  const socketUrl = (name: string): string =>
    `${layout.hasPeerTls ? 'unixs' : 'unix'}://${join(layout.directory, `${name}.sock`).replace(/[%,]/g, encodeURIComponent)}`;
  const members = Array.from({ length: layout.size }, (_, at) => {
    const { client, peer } = layout.portsOf(at + 1);
    const name = `n${at + 1}`;
    const peerUrl = layout.hasPeerSockets ? socketUrl(name) : url(layout.hasPeerTls, peer);
    return { name, endpoint: url(layout.hasClientTls, client), peerUrl };
  });
  const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
  return members.map(({ name, endpoint, peerUrl }) => ({
    name,
    endpoint,
    flags: [
      `--name=${name}`,
      `--data-dir=${join(layout.directory, name)}`,
      `--listen-client-urls=${endpoint}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-cluster=${cluster}`,
    ],
  }));
}
