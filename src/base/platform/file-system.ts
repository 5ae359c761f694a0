import type { StatsFs } from 'node:fs'

/**
 * Returns the free space in bytes. Blocks have the size `frsize`, not `bsize`: that is the transfer size, 1 MiB in Docker
 * Desktop.
 */
export function availableBytes({ frsize, bavail }: Pick<StatsFs, 'frsize' | 'bavail'>): number {
  return bavail * frsize
}

/** The type numbers of local file systems. Source: statfs(2) and linux/magic.h. */
const localTypes: ReadonlySet<number> = new Set([
  0xef53, // ext2, ext3, ext4
  0x58465342, // xfs
  0x9123683e, // btrfs
  0xf2f52010, // f2fs
  0x2fc12fc1, // zfs
  0xca451a4e, // bcachefs
  0x3153464a, // jfs
  0x52654973, // reiserfs
  0x3434, // nilfs
  0x01021994, // tmpfs
  0x858458f6, // ramfs
  0x794c7630, // overlay: the writable layer of a container
])

/**
 * Whether only the kernel of this process can write to the file system, so that its locks exclude everyone. False if in doubt:
 * for network file systems, for FUSE (its files can be on another machine, or on the host of a virtual one), and on all systems
 * except Linux.
 */
export function isLocalFileSystem({ type }: Pick<StatsFs, 'type'>, platform: string): boolean {
  return platform === 'linux' && localTypes.has(type)
}
