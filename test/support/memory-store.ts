import {
  type ByteRange,
  type ListedObject,
  type ObjectStore,
  type ObjectUpload,
  type VersionedObject,
  wholeRange,
} from '../../src/base/io/index.ts'
import { concatBytes, QuorateError } from '../../src/base/util/index.ts'

const chunkBytes = 50_000

export class MemoryStore implements ObjectStore {
  readonly url = 's3://bucket/prefix'
  readonly objects: Map<string, VersionedObject> = new Map()
  /** Runs each request. A test can delay it, repeat it, or fail before or after it. */
  around: <Result>(request: () => Result) => Promise<Result> = async (request) => request()
  /** It is also the clock of the store. */
  #writes = 0

  set(key: string, bytes: Uint8Array): void {
    this.objects.set(key, { bytes, version: String(++this.#writes) })
  }

  get(key: string): Promise<VersionedObject | undefined> {
    return this.around(() => this.objects.get(key))
  }

  putIf(key: string, bytes: Uint8Array, expected: string | undefined): Promise<boolean> {
    return this.around(() => {
      if (this.objects.get(key)?.version !== expected) return false
      this.set(key, bytes)
      return true
    })
  }

  upload(key: string): ObjectUpload {
    const chunks: Uint8Array[] = []
    return {
      write: async (bytes) => void chunks.push(bytes),
      finish: () => this.around(() => this.set(key, concatBytes(chunks))),
      abort: async () => undefined,
    }
  }

  async *download(
    key: string,
    { start, end }: ByteRange = wholeRange,
  ): AsyncGenerator<Uint8Array, void, void> {
    const object = await this.get(key)
    if (object === undefined) throw new QuorateError('file-not-found', `${key} is missing`)
    const bytes = object.bytes.subarray(start, end)
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
  }

  async *list(prefix: string, after = ''): AsyncGenerator<ListedObject, void, void> {
    yield* await this.around(() =>
      Array.from(this.objects, ([key, { bytes, version }]) => ({
        key,
        bytes: bytes.length,
        tag: version,
        modifiedMs: Number(version),
      }))
        .filter(({ key }) => key.startsWith(prefix) && key > after)
        .sort((left, right) => (left.key < right.key ? -1 : 1)),
    )
  }

  async remove(...keys: readonly string[]): Promise<void> {
    await this.around(() => keys.map((key) => this.objects.delete(key)))
  }
}
