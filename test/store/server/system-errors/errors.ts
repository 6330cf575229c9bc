/**
 * The errors that Linux's manual pages list for the calls of a member, as far as a valid call on its own files can get
 * them. So EBADF, EFAULT, ELOOP and the like are left out. So are ENOENT and ENOTDIR, which say that a file is lost.
 */

export interface Call {
  /** The system call's names, which differ between CPU architectures. */
  readonly names: readonly string[];
  readonly errors: readonly string[];
  /** Whether the log needs the call for writing. Only then may its failure end a running member. */
  readonly writes?: boolean;
  /** Whether the failure is injected while a member starts. */
  readonly atStart?: boolean;
  /** Limits the fault to these files of the data directory, because sockets use the call too. */
  readonly files?: readonly string[];
}

/** These errors never end a member. */
export const noSpace: readonly string[] = ['ENOSPC', 'EDQUOT'];
const noRight = ['EACCES', 'EPERM', 'EROFS'];

/** read(2) allows "other errors". These come from checksums of ext4 and XFS, and from NFS and FUSE. */
const ofFileSystems = ['EBADMSG', 'EUCLEAN', 'ESTALE', 'ETIMEDOUT', 'ENOTCONN'];

const ofReads = ['EIO', 'EINTR', 'EAGAIN', 'EINVAL', ...ofFileSystems];
const files = ['members.json', 'cluster.json'];

export const calls: readonly Call[] = [
  { names: ['pread64', 'preadv'], errors: ofReads },
  { names: ['read'], errors: ofReads, files },
  {
    names: ['statx', 'newfstatat', 'fstat'],
    errors: ['EACCES', 'ENOMEM', 'EOVERFLOW', 'EIO', 'ESTALE'],
  },
  { names: ['statfs'], errors: ['EACCES', 'EINTR', 'EIO', 'ENOMEM', 'ENOSYS', 'EOVERFLOW'] },
  {
    names: ['pwrite64', 'pwritev'],
    errors: ['EIO', 'EINTR', 'EAGAIN', 'EINVAL', 'EFBIG', 'EPERM', ...noSpace],
    writes: true,
  },
  {
    names: ['fsync', 'fdatasync'],
    errors: ['EIO', 'EINTR', 'EINVAL', 'EROFS', ...noSpace],
    writes: true,
  },
  {
    names: ['openat'],
    errors: [
      'EMFILE',
      'ENFILE',
      'ENOMEM',
      'EINTR',
      'EINVAL',
      'EOVERFLOW',
      'ETXTBSY',
      'EIO',
      'ESTALE',
      ...noRight,
      ...noSpace,
    ],
    writes: true,
  },
  {
    names: ['rename', 'renameat', 'renameat2'],
    errors: ['EBUSY', 'EMLINK', 'ENOMEM', 'EIO', ...noRight, ...noSpace],
    writes: true,
  },
  {
    names: ['unlink', 'unlinkat'],
    errors: ['EBUSY', 'ENOMEM', 'EIO', ...noRight, ...noSpace],
    writes: true,
  },
  { names: ['pread64', 'preadv'], errors: ['EIO', 'EUCLEAN', 'ESTALE'], atStart: true },
  { names: ['read'], errors: ['EIO', 'EUCLEAN', 'ESTALE'], files, atStart: true },
  { names: ['getdents64'], errors: ['EIO', 'EUCLEAN', 'EINVAL'], atStart: true },
  { names: ['statx', 'access', 'faccessat'], errors: ['EIO', 'EACCES', 'ENOMEM'], atStart: true },
  { names: ['openat'], errors: ['EIO', 'EACCES', 'EMFILE', ...noSpace], atStart: true },
  { names: ['mkdir', 'mkdirat'], errors: noSpace, atStart: true },
  { names: ['write'], errors: noSpace, files: ['lock'], atStart: true },
  { names: ['pwrite64', 'pwritev'], errors: noSpace, atStart: true },
  { names: ['fsync', 'fdatasync'], errors: noSpace, atStart: true },
  { names: ['rename', 'renameat', 'renameat2'], errors: noSpace, atStart: true },
];
