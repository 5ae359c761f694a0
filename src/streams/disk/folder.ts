import { closeSync, openSync, readSync } from 'node:fs'
import { appendFile, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { Folder } from '../state/index.ts'

/** The buffer for reads, which is large enough for most. */
const scratch = new Uint8Array(64 * 1024)

/** Opens the folder of a store, and creates it if needed. Errors, also of the folder's methods: `disk-full`, `disk-failed`. */
export async function openFolder(path: string): Promise<Folder> {
  const fail = (cause: unknown): never => {
    const isFull = ['ENOSPC', 'EDQUOT'].includes((cause as NodeJS.ErrnoException).code ?? '')
    const text = `the state cannot be kept in ${path}: ${messageOf(cause)}`
    throw new QuorateError(isFull ? 'disk-full' : 'disk-failed', text, { cause })
  }
  const descriptors = new Map<string, number>()
  const close = (name: string): void => {
    const descriptor = descriptors.get(name)
    descriptors.delete(name)
    if (descriptor !== undefined) closeSync(descriptor)
  }
  await mkdir(path, { recursive: true }).catch(fail)
  return {
    names: await readdir(path).catch(fail),
    append: (name, bytes) => appendFile(join(path, name), bytes).catch(fail),
    read(name, position, size) {
      try {
        const descriptor = descriptors.get(name) ?? openSync(join(path, name), 'r')
        descriptors.set(name, descriptor)
        const bytes = size <= scratch.length ? scratch : new Uint8Array(size)
        return bytes.subarray(0, readSync(descriptor, bytes, 0, size, position))
      } catch (cause) {
        return fail(cause)
      }
    },
    async rename(from, to) {
      close(to)
      await rename(join(path, from), join(path, to)).catch(fail)
    },
    async remove(name) {
      close(name)
      await rm(join(path, name), { force: true, recursive: true }).catch(fail)
    },
    async close() {
      for (const name of descriptors.keys()) close(name)
    },
  }
}
