/** Networks between nodes. */

export { type Connection, connect } from './connect.ts';
export { LocalNetwork, type LocalNetworkOptions } from './local-network.ts';
export type { Lane, Links, Network, NetworkPlace } from './network.ts';
export type { BinaryFormat } from './packets.ts';
export { isBinaryCommand, sessionFormat } from './session-format.ts';
export { type DiscoveryOptions, type DiscoveryReply, discoverMembers } from './tcp/discovery.ts';
export { handshakeErrorOf, noCertificateError } from './tcp/errors.ts';
export { parseAddress, plainScheme } from './tcp/hello.ts';
export type { TcpNetworkOptions, TcpObserver, Verifier } from './tcp/options.ts';
export { createClientVerifier } from './tcp/verify-clients.ts';
export { TcpNetwork } from './tcp-network.ts';
