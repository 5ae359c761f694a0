import { type ByteWriter, crc32c, present, QuorateError, shareClass } from '../../base/util/index.ts'

/** The files of one store. Nothing is synced: after a power cut, the checksums tell what is left. */
export interface Folder {
  /** Of the files that exist when it is opened. */
  readonly names: readonly string[]
  /** Creates the file if it is missing. It may keep `bytes`. */
  append(name: string, bytes: Uint8Array): Promise<void>
  /** Bytes of one `append`; fewer if the file is too short. They are valid until the next read. */
  read(name: string, position: number, size: number): Uint8Array
  /** Replaces `to` at once. */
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

/** It is retriable, because the worker can restore the state. */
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

/** By folder and file: what was appended, and where. */
export type MemoryFolders = Map<
  string,
  Map<string, { readonly position: number; readonly bytes: Uint8Array }[]>
>

/** `beforeWrite` stands for the time that a disk takes. */
export function memoryStorage(
  folders: MemoryFolders,
  beforeWrite: (size: number) => Promise<void> | undefined = () => undefined,
): Storage {
  const open = async (folder: string): Promise<Folder> => {
    // A copy, so that an earlier user of the folder changes nothing any more.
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

/** A binary search below `count`, for a test that is false up to some index and true from there on. */
export function firstWhere(count: number, test: (index: number) => boolean): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (test(middle)) high = middle
    else low = middle + 1
  }
  return low
}
