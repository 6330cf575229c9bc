/**
 * The errors that Linux's manual pages list for a member's system calls. Errors that a valid call cannot get, such as
 * EBADF, EFAULT and ELOOP, are omitted. So are ENOENT and ENOTDIR, which mean that a file is lost.
 */

export interface SystemCall {
  /** The system call's names, which differ between CPU architectures. */
  readonly names: readonly string[];
  readonly errors: readonly string[];
  /** Whether WAL writes use this system call. Only such a call's failure may stop a running member. */
  readonly writes?: boolean;
  /** Whether the failure is injected while a member starts. */
  readonly atStart?: boolean;
  /** Limits the fault to these files of the data directory, because sockets use the call too. */
  readonly files?: readonly string[];
}

/** The out-of-space errors, which must never stop a member. */
export const noSpace: readonly string[] = ['ENOSPC', 'EDQUOT'];
const permissionErrors = ['EACCES', 'EPERM', 'EROFS'];

/** read(2) allows "other errors". These come from checksums of ext4 and XFS, and from NFS and FUSE. */
const fileSystemErrors = ['EBADMSG', 'EUCLEAN', 'ESTALE', 'ETIMEDOUT', 'ENOTCONN'];

const readErrors = ['EIO', 'EINTR', 'EAGAIN', 'EINVAL', ...fileSystemErrors];
const files = ['members.json', 'cluster.json'];

export const systemCalls: readonly SystemCall[] = [
  { names: ['pread64', 'preadv'], errors: readErrors },
  { names: ['read'], errors: readErrors, files },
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
      ...permissionErrors,
      ...noSpace,
    ],
    writes: true,
  },
  {
    names: ['rename', 'renameat', 'renameat2'],
    errors: ['EBUSY', 'EMLINK', 'ENOMEM', 'EIO', ...permissionErrors, ...noSpace],
    writes: true,
  },
  {
    names: ['unlink', 'unlinkat'],
    errors: ['EBUSY', 'ENOMEM', 'EIO', ...permissionErrors, ...noSpace],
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
