import {
  type Contender,
  type KeyVersion,
  type Lease,
  RequestError,
  readContenders,
  readKey,
  readLease,
} from './api.ts'
import { lockOf } from './bytes.ts'

/** How many older versions are read at a time. */
const versionsPerPage = 20

/** One key with its versions, the newest first. `refresh` finds changes. */
export class KeyHistory {
  readonly key: Uint8Array
  readonly #changed: () => void
  versions: readonly KeyVersion[] = []
  /** `undefined` until the first response. */
  exists: boolean | undefined
  lease: Lease | undefined
  /** If the key is a contender for a lock: all contenders, the owner first. */
  line: readonly Contender[] | undefined
  error: RequestError | undefined
  /** Why no older version can be read: the key was `created` with the last one, or they were `compacted`. */
  end: 'created' | 'compacted' | undefined
  isReading = false

  constructor(key: Uint8Array, changed: () => void) {
    this.key = key
    this.#changed = changed
  }

  async refresh(): Promise<void> {
    await this.#read(async () => {
      const newest = await readKey(this.key, 0)
      this.exists = newest !== undefined
      if (newest === undefined) return
      const known = this.versions[0]
      if (known?.modRevision !== newest.modRevision) await this.#add(newest, known)
      this.lease = newest.lease === '0' ? undefined : await readLease(newest.lease)
      const lock = lockOf(this.key, newest.lease)
      this.line = lock && (await readContenders(lock))
    })
  }

  async readOlder(): Promise<void> {
    await this.#read(() => this.#extend(versionsPerPage))
  }

  /** Adds the versions between `newest` and the `known` one. If there are too many, the list begins again. */
  async #add(newest: KeyVersion, known: KeyVersion | undefined): Promise<void> {
    const added = [newest]
    while (known !== undefined && added.length <= versionsPerPage) {
      const last = added.at(-1) as KeyVersion
      const before = last.version > 1 ? await readKey(this.key, last.modRevision - 1) : undefined
      if (before === undefined) break
      if (before.modRevision === known.modRevision) {
        this.versions = [...added, ...this.versions]
        return
      }
      added.push(before)
    }
    this.versions = [newest]
    this.end = newest.version === 1 ? 'created' : undefined
    await this.#extend(versionsPerPage)
  }

  async #extend(count: number): Promise<void> {
    for (let i = 0; i < count && this.end === undefined; i++) {
      const last = this.versions.at(-1)
      if (last === undefined) return
      const before = last.version > 1 ? await readKey(this.key, last.modRevision - 1) : undefined
      if (before === undefined) this.end = last.version === 1 ? 'created' : 'compacted'
      else this.versions = [...this.versions, before]
      this.#changed()
    }
  }

  async #read(work: () => Promise<void>): Promise<void> {
    if (this.isReading) return
    this.isReading = true
    try {
      await work()
      this.error = undefined
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.error = error
    }
    this.isReading = false
    this.#changed()
  }
}
