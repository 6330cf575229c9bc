/**
 * The condition that follows all advice to discard the data of a node. The same fault can hit every node, and an
 * operator who followed such advice on each of them would destroy the last copy.
 */
export const whenSafeToReplace: string =
  'That is safe for only one member at a time, while a majority of the voters, not counting it, is running with ' +
  'intact data. Otherwise keep its directory';
