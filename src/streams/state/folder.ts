import { type ByteWriter, crc32c, present, QuorateError, shareClass } from '../../base/util/index.ts'

/** The files of one store. Nothing is synced: after a power cut, the checksums tell what is left. */
export interface Folder {
  /** The names of the files that existed when the folder was opened. */
  readonly names: readonly string[]
  /** Appends to a file, and creates it if it is missing. The folder may keep `bytes`, so the caller must not change them. */
  append(name: string, bytes: Uint8Array): Promise<void>
  /** Reads bytes that one `append` has written; fewer if the file is too short. They are valid until the next read. */
  read(name: string, position: number, size: number): Uint8Array
  /** Renames a file, and replaces `to` atomically. */
  rename(from: string, to: string): Promise<void>
  remove(name: string): Promise<void>
  close(): Promise<void>
}

/** Where the folders of a worker are. */
export interface Storage {
  /** The folders that exist at the start. */
  readonly names: readonly string[]
  /** Creates the folder if it is missing. */
  open(name: string): Promise<Folder>
  remove(name: string): Promise<void>
  close(): Promise<void>
}

export const checksumBytes = 4

/** The error for a wrong checksum or a missing file. It is retriable, because the worker can restore the state. */
export class Damage extends QuorateError {
  constructor() {
    super('conflict', 'the local copy of some state is damaged, and is restored from its changelog')
  }
}
shareClass(Damage, 'Damage')

/** Writes `bytes | crc32c`. The seed ties the bytes to their place. */
export function writeChecked(writer: ByteWriter, bytes: Uint8Array, seed: number): void {
  const sum = crc32c(bytes, seed | 0)
  writer.raw(bytes)
  writer.raw(Uint8Array.of(sum >>> 24, sum >>> 16, sum >>> 8, sum))
}

/** The bytes without their checksum. Throws `Damage`. */
export function checked(bytes: Uint8Array, seed: number): Uint8Array {
  const size = bytes.length - checksumBytes
  const sum = bytes.subarray(size).reduce((all, byte) => (all << 8) | byte, 0)
  if (size < 0 || sum !== (crc32c(bytes, seed | 0, 0, size) | 0)) throw new Damage()
  return bytes.subarray(0, size)
}

/** The contents of folders in memory: by folder and file name, the appended parts with their positions. */
export type MemoryFolders = Map<
  string,
  Map<string, { readonly position: number; readonly bytes: Uint8Array }[]>
>

/** Returns a storage in memory. `beforeWrite` is awaited before each append, in place of the time that a disk takes. */
export function memoryStorage(
  folders: MemoryFolders,
  beforeWrite: (size: number) => Promise<void> | undefined = () => undefined,
): Storage {
  const open = async (folder: string): Promise<Folder> => {
    // The files are copied, so that an earlier user of the folder cannot change them any more.
    const files = new Map(folders.get(folder))
    folders.set(folder, files)
    return {
      names: [...files.keys()],
      async append(name, bytes) {
        await beforeWrite(bytes.length)
        const parts = files.get(name) ?? []
        const last = parts.at(-1)
        parts.push({ position: last === undefined ? 0 : last.position + last.bytes.length, bytes })
        files.set(name, parts)
      },
      read(name, position, size) {
        const parts = files.get(name) ?? []
        const after = firstWhere(parts.length, (i) => (parts[i]?.position ?? 0) > position)
        const part = present(parts[after - 1], 'a file that is read exists')
        return part.bytes.subarray(position - part.position, position - part.position + size)
      },
      async rename(from, to) {
        files.set(to, present(files.get(from), 'a file that is renamed exists')).delete(from)
      },
      remove: async (name) => void files.delete(name),
      close: async () => undefined,
    }
  }
  const remove = async (folder: string): Promise<void> => void folders.delete(folder)
  return { names: [...folders.keys()], open, remove, close: async () => undefined }
}

/**
 * Returns the first index below `count` that passes the test, or `count`. The test must be false up to some index and true from
 * there on.
 */
export function firstWhere(count: number, test: (index: number) => boolean): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (test(middle)) high = middle
    else low = middle + 1
  }
  return low
}
