import { createHash, randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { appendFile, link, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises'
import {
  type ByteRange,
  type ListedObject,
  type ObjectStore,
  type ObjectUpload,
  type StoreLocation,
  type VersionedObject,
  wholeRange,
} from '../../../base/io/index.ts'
import { lockDirectory } from '../../../base/platform/index.ts'
import {
  emptyBytes,
  isQuorateError,
  messageOf,
  QuorateError,
  systemCodeOf,
} from '../../../base/util/index.ts'

const readBytes = 1024 * 1024
const partForm = /^[\da-f]{16}\.part$/
/** A `.part` file that has not grown for this long belongs to a dead process. */
const partMsMax = 24 * 60 * 60 * 1_000

/**
 * Objects as the files of one directory, with a `+` for each slash of their keys. It never creates the directory: if a volume is
 * not mounted, the backup would land on the disk that it should outlive.
 */
export class DirectoryStore implements ObjectStore {
  readonly url: string
  /** With a slash at the end. */
  readonly #directory: string

  constructor({ url, prefix }: StoreLocation) {
    this.url = url
    this.#directory = prefix
  }

  get(key: string, bytesMax: number): Promise<VersionedObject | undefined> {
    return this.#run(async () => {
      const file = await stat(this.#pathOf(key)).catch(ignoreMissing)
      if (file === undefined) return undefined
      if (file.size > bytesMax)
        throw new QuorateError('data-damaged', `${this.url}/${key} has more than ${bytesMax} bytes`)
      const bytes = await readFile(this.#pathOf(key))
      return { bytes, version: createHash('sha256').update(bytes).digest('hex') }
    })
  }

  putIf(key: string, bytes: Uint8Array, expected: string | undefined): Promise<boolean> {
    return this.#run(async () => {
      const part = this.#newPart()
      try {
        await append(part, bytes)
        await sync(part)
        const isWritten =
          expected === undefined ? await this.#create(key, part) : await this.#replace(key, part, expected)
        await sync(this.#directory)
        return isWritten
      } finally {
        await rm(part, { force: true })
      }
    })
  }

  upload(key: string): ObjectUpload {
    const part = this.#newPart()
    return {
      write: (bytes) => this.#run(() => append(part, bytes)),
      finish: () =>
        this.#run(async () => {
          await append(part, emptyBytes)
          await sync(part)
          await rename(part, this.#pathOf(key))
          await sync(this.#directory)
        }),
      abort: () => rm(part, { force: true }).catch(() => undefined),
    }
  }

  async *download(
    key: string,
    { start, end }: ByteRange = wholeRange,
  ): AsyncGenerator<Uint8Array, void, void> {
    try {
      if (start < end)
        yield* createReadStream(this.#pathOf(key), { start, end: end - 1, highWaterMark: readBytes })
    } catch (error) {
      throw systemCodeOf(error) === 'ENOENT'
        ? new QuorateError('file-not-found', `${this.url}/${key} is missing`)
        : this.#errorOf(error)
    }
  }

  async *list(prefix: string, after = ''): AsyncGenerator<ListedObject, void, void> {
    const keys = (await this.#run(() => readdir(this.#directory))).map((name) => name.replaceAll('+', '/'))
    for (const key of keys.filter((each) => each.startsWith(prefix) && each > after).sort()) {
      const file = await this.#run(() => stat(this.#pathOf(key)).catch(ignoreMissing))
      if (file !== undefined)
        yield { key, bytes: file.size, tag: String(file.mtimeMs), modifiedMs: file.mtimeMs }
    }
  }

  /** It also removes what killed uploads have left. */
  remove(...keys: readonly string[]): Promise<void> {
    return this.#run(async () => {
      for (const key of keys) await rm(this.#pathOf(key), { force: true })
      for (const name of (await readdir(this.#directory)).filter((each) => partForm.test(each))) {
        const file = await stat(this.#directory + name).catch(ignoreMissing)
        if (file !== undefined && file.mtimeMs < Date.now() - partMsMax)
          await rm(this.#directory + name, { force: true })
      }
    })
  }

  async #create(key: string, part: string): Promise<boolean> {
    try {
      await link(part, this.#pathOf(key))
      return true
    } catch (error) {
      if (systemCodeOf(error) !== 'EEXIST') throw error
      return false
    }
  }

  async #replace(key: string, part: string, expected: string): Promise<boolean> {
    const lock = await lockDirectory(this.#directory)
    try {
      if ((await this.get(key, Number.POSITIVE_INFINITY))?.version !== expected) return false
      await rename(part, this.#pathOf(key))
      return true
    } finally {
      await lock.release()
    }
  }

  #pathOf(key: string): string {
    return this.#directory + key.replaceAll('/', '+')
  }

  #newPart(): string {
    return `${this.#directory}${randomBytes(8).toString('hex')}.part`
  }

  #run<Result>(work: () => Promise<Result>): Promise<Result> {
    return work().catch((error: unknown) => {
      throw this.#errorOf(error)
    })
  }

  #errorOf(error: unknown): QuorateError {
    if (isQuorateError(error)) return error
    if (systemCodeOf(error) === 'ENOENT')
      return new QuorateError(
        'address-invalid',
        `the directory of ${this.url} does not exist: create or mount it`,
      )
    const code = systemCodeOf(error) === 'EACCES' ? 'permission-denied' : 'invalid-argument'
    return new QuorateError(code, `cannot use ${this.url}: ${messageOf(error)}`)
  }
}

function append(path: string, bytes: Uint8Array): Promise<void> {
  return appendFile(path, bytes, { mode: 0o600 })
}

async function sync(path: string): Promise<void> {
  const file = await open(path, 'r')
  await file.sync().finally(() => file.close())
}

function ignoreMissing(error: unknown): undefined {
  if (systemCodeOf(error) !== 'ENOENT') throw error
  return undefined
}
