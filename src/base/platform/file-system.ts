/**
 * The result of statfs(2). Node 22 lacks `frsize`, so there the unit of the block counts is unknown if it differs from `bsize`.
 */
export interface FileSystemFacts {
  /** The magic number of the file system on Linux. Meaningless elsewhere. */
  readonly type: number
  /** Best size of a transfer. */
  readonly bsize: number
  /** Unit of the block counts. */
  readonly frsize?: number
  readonly bavail: number
}

const fuse = 0x65735546
/** The likely unit on FUSE without `frsize`. Docker Desktop has blocks of 4 KiB and transfers of 1 MiB and more. */
const fuseBlockBytes = 4096

/** Free space in bytes. If the unit is unknown, the result is rather too low than too high. */
export function availableBytes({ type, bsize, frsize, bavail }: FileSystemFacts): number {
  const unknown = type === fuse ? Math.min(bsize, fuseBlockBytes) : bsize
  return bavail * (frsize ?? unknown)
}

/** Source: statfs(2) and linux/magic.h. */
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
export function isLocalFileSystem({ type }: Pick<FileSystemFacts, 'type'>, platform: string): boolean {
  return platform === 'linux' && localTypes.has(type)
}
