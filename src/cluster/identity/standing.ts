/** A node's admission status: whether it may participate in its cluster. */
export type Standing =
  /** The node's votes and acknowledgements count. */
  | { readonly kind: 'admitted' }
  /** Nodes take part without identity checks, until all members have connected with a data directory. */
  | { readonly kind: 'unidentified' }
  /** The node is waiting for a majority of the initial members, in order to bootstrap the cluster. */
  | { readonly kind: 'founding' }
  /** The node is waiting to be added as a member, and for a majority of the others to persist its directory ID. */
  | { readonly kind: 'waiting' }
  /** The node has lost its data, or a part of it. */
  | { readonly kind: 'lost'; readonly reason: string };
