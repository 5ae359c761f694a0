/**
 * File access for the log and the snapshots. `platform` implements it with real files. The simulator keeps a durable
 * layer and a cache layer, and drops the cache at a simulated power failure.
 *
 * Durability, on which all recovery depends:
 * - Written bytes are durable once a later `sync` of the file has resolved, or the `write` itself when the file was
 *   opened with `durableWrites`. Before that, any subset of them may survive a power failure, torn at 512 bytes.
 * - A created, renamed or removed name is durable once `syncDirectory` of its directory has resolved.
 * - After a failed write or sync the state of the file is unknown. The caller stops and never retries.
 *
 * Errors of all methods: `disk-failed` (with its cause), `disk-full`, `file-not-found`, `file-exists`.
 * Paths are absolute or relative to the working directory, with "/" between parts.
 */
export interface Disk {
  /** Set if the files of this disk take memory of this process. */
  readonly isInMemory?: true
  /** Opens for reading and writing. With `create`, an existing file is refused with `file-exists`. */
  open(path: string, options: OpenOptions): Promise<DiskFile>
  /** The names in the directory, sorted, without "." and "..". */
  list(directory: string): Promise<string[]>
  exists(path: string): Promise<boolean>
  /** Creates the directory and its missing parents with mode 0700, and syncs the parent of each one created. */
  makeDirectory(path: string): Promise<void>
  /**
   * Renames a file within its directory and replaces an existing target, or moves a directory to a free name in another one.
   * After a power failure it has one of the two names.
   */
  rename(from: string, to: string): Promise<void>
  /** Removes a file. A missing file is no error. */
  remove(path: string): Promise<void>
  /** Removes a directory with its content. A missing directory is no error. */
  removeTree(path: string): Promise<void>
  syncDirectory(path: string): Promise<void>
  /** Free bytes of the file system that holds `path`. */
  freeBytes(path: string): Promise<number>
}

export interface OpenOptions {
  create: boolean
  /** Each write is durable when it resolves. This takes one disk operation instead of a write and a sync. */
  durableWrites?: boolean
}

export interface DiskFile {
  readonly path: string
  size(): Promise<number>
  /**
   * Reads into `target` from `position`. Resolves with the number of bytes read, which is smaller than `target` only at
   * the end of the file.
   */
  read(position: number, target: Uint8Array): Promise<number>
  /** Writes all `parts` one after the other from `position`. Continues after a short write. */
  write(position: number, parts: readonly Uint8Array[]): Promise<void>
  /** Makes content and size durable (fdatasync). Never retry after a failure: data may be lost although the retry succeeds. */
  sync(): Promise<void>
  /** Sets the size. Added bytes are zero. */
  truncate(size: number): Promise<void>
  /** Writes zeros to [0, size), so that later writes change no metadata. Durable when resolved. */
  preallocate(size: number): Promise<void>
  close(): Promise<void>
}
