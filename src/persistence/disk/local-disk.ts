import fs from 'node:fs';

/** The statfs(2) types of ext4, XFS and Btrfs. */
const localFileSystems = [0xef53, 0x58465342, 0x9123683e];

/** Whether a file is known to be on a disk that this host's kernel manages itself, without a network or FUSE server. */
export function isOnLocalDisk(path: string): Promise<boolean> {
  return fs.promises.statfs(path).then(
    ({ type }) => localFileSystems.includes(type),
    () => false,
  );
}
