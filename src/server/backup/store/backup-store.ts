import { randomBytes } from 'node:crypto'
import { type ListedObject, type ObjectStore, removedKeysMax, type Time } from '../../../base/io/index.ts'
import {
  isQuorateError,
  type JsonShape,
  present,
  QuorateError,
  utf8Decode,
} from '../../../base/util/index.ts'
import { hasData, type OfflinePart } from '../increments/index.ts'
import { decodeChecked, encodeChecked } from './checked-json.ts'
import { encrypted, keyIdOf, type Objects, storedBytesOf } from './encryption.ts'
import {
  decodeIndex,
  indexFormat,
  retained,
  type StoredBackup,
  type StoreIndex,
  type TimelineLink,
} from './store-index.ts'
import {
  downloadWhole,
  StoredDirectory,
  type StoredFile,
  type StoredObject,
  verifyObject,
} from './stored-directory.ts'
import { Timeline } from './timeline.ts'

export interface SaveRequest {
  /** The id of the cluster in hex. */
  readonly cluster: string
  /** A time before the first read of the cluster. */
  readonly beganMs: number
  /** How far back a restore must be possible. Undefined: no backup expires. */
  readonly retentionMs: number | undefined
  /** Only for a base. Called when all files are written, it returns the place of the base in the timeline. */
  readonly link?: (wholeBytes: number) => Promise<TimelineLink>
  /** Only for a base: the offline parts, which are copied from the store. */
  readonly older?: readonly OfflinePart[]
  /** Whether a new file with this name goes into a pack if it is small. The next backup cannot inherit packed files. */
  readonly isPacked?: (name: string) => boolean
}

type Directories = Pick<StoreIndex, 'directories'>
type Filled = Directories & Partial<Pick<TimelineLink, 'wholeBytes'>>

/** Turns the last backup into the next. It must refuse a cluster whose data directories contradict those of `before`. */
type Fill<Result> = (directory: StoredDirectory, number: number, before: Directories) => Promise<Result>

interface Head {
  readonly index: StoreIndex
  readonly version: string
}

const indexKey = 'index'
export const savesPrefix = 'saves/'
/** Matches the objects that saves write. Garbage collection removes nothing else under `saves/`. */
const objectForm = /^(saves\/(\d{10})-[\da-f]{16})\/(?:\d+|files|index|probe)$/
const indexBytesMax = 4 * 1024 * 1024
/** This many backups fit into the index. */
const backupsMax = 12_000
const tableBytesMax = 256 * 1024 * 1024
const tableShape: JsonShape = [
  {
    path: 'string',
    key: 'string',
    bytes: 'number',
    sha256: 'string',
    'range?': { pack: 'string', start: 'number', end: 'number' },
  },
]
const indexRemedy =
  'Each folder in saves/ has a copy of the index: put the newest one in its place, as the next save would'

/** Errors of all methods: those of the store, `data-damaged`, `format-unsupported`; `flag-invalid` for a wrong key. */
export class BackupStore {
  readonly url: string
  readonly timeline: Timeline
  readonly #store: ObjectStore
  /** The store with encryption, which everything but the index uses. */
  readonly #objects: Objects
  readonly #secret: Uint8Array | undefined
  readonly #keyId: string | undefined
  readonly #time: Pick<Time, 'wallMs'>
  /** The calls of `distrustObjects` since the last successful save began. */
  #distrustCount = 0

  constructor(store: ObjectStore, time: Pick<Time, 'wallMs'>, secret?: Uint8Array) {
    this.url = store.url
    this.timeline = new Timeline(store, secret)
    this.#store = store
    this.#objects = encrypted(store, secret)
    this.#secret = secret
    this.#keyId = secret && keyIdOf(secret)
    this.#time = time
  }

  /** Returns the index, which has at least one backup. It needs no encryption key. Error: `file-not-found`. */
  async index(): Promise<StoreIndex> {
    const head = await this.#readHead()
    if (head !== undefined && head.index.backups.length > 0) return head.index
    const cause = head === undefined ? 'check the prefix' : 'its first save has not ended'
    throw new QuorateError('file-not-found', `${this.url} has no backup: ${cause}`)
  }

  async open(index: StoreIndex, backup: StoredBackup): Promise<StoredDirectory> {
    this.#requireKey(index)
    return new StoredDirectory(this.#store, this.#secret, await this.#readTable(backup))
  }

  /** Returns the objects that a restore of this backup reads, by key, including its table of files, which this call verifies. */
  async objectsOf(backup: StoredBackup): Promise<ReadonlyMap<string, StoredObject>> {
    const key = tableKeyOf(backup)
    return this.#objectsWith(await this.#readTable(backup)).set(key, { key, bytesMin: 1, files: [] })
  }

  /** Reads the object as a restore does, and yields the sizes of its parts. */
  verify(object: StoredObject): AsyncGenerator<number, void, void> {
    return verifyObject(this.#store, this.#secret, object)
  }

  /** Makes the next save share no object with the last backup. Call it when one of these objects has changed. */
  distrustObjects(): void {
    this.#distrustCount++
  }

  /** Whether the object exists. Reads one byte of it. */
  async has(key: string): Promise<boolean> {
    try {
      for await (const _ of this.#store.download(key, { start: 0, end: 1 })) break
      return true
    } catch (error) {
      if (!isQuorateError(error, 'file-not-found')) throw error
      return false
    }
  }

  list(prefix: string, after: string): AsyncIterable<ListedObject> {
    return this.#store.list(prefix, after)
  }

  /** Makes this cluster the owner of an unused prefix. Errors: `data-wrong-cluster`, `unimplemented`. */
  async claim(cluster: string): Promise<StoreIndex> {
    return (await this.#ownHead(cluster)).index
  }

  /**
   * Adds a backup, and lets old ones expire. Call `removeGarbage` afterwards. Errors: `data-wrong-cluster`; `data-locked` if
   * another save was faster; `unimplemented` for a store without conditional writes; those of `fill`.
   */
  async save<Result extends Filled>(request: SaveRequest, fill: Fill<Result>): Promise<Result> {
    const { beganMs, retentionMs = Number.POSITIVE_INFINITY } = request
    const { index, version } = await this.#ownHead(request.cluster)
    const isContinuous = request.link !== undefined
    if (retained([...index.backups, { endedMs: beganMs }], retentionMs, isContinuous).length > backupsMax)
      throw new QuorateError('flag-invalid', `${this.url} has ${backupsMax} backups: shorten the retention`)
    const last = index.backups.at(-1)
    if (last?.timeline !== undefined && !isContinuous)
      throw new QuorateError(
        'flag-invalid',
        `${this.url} has a continuous backup: save by hand into another prefix`,
      )
    const number = (last?.number ?? 0) + 1
    const folder = newFolder(number)
    const distrustCount = this.#distrustCount
    const inherited = last && distrustCount === 0 ? await this.#reusableFiles(last) : []
    const directory = new StoredDirectory(this.#store, this.#secret, inherited, {
      folder,
      isPacked: request.isPacked,
    })
    let result: Result
    try {
      result = await fill(directory, number, index)
      await directory.packs.finish()
    } catch (error) {
      await directory.packs.abort()
      // If this removal fails, the next successful save removes the objects.
      await this.#removeAll(this.#store.list(`${folder}/`)).catch(() => undefined)
      throw error
    }
    const timeline = await request.link?.(result.wholeBytes ?? 0)
    const endedMs = this.#time.wallMs()
    const files = directory.files()
    await this.#writeTable(folder, files)
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0)
    const older = (request.older ?? []).filter(hasData).map(({ group, savedMs }) => ({ group, savedMs }))
    const added = {
      number,
      folder,
      beganMs,
      endedMs,
      bytes,
      ...(timeline && { timeline }),
      ...(older.length > 0 && { older }),
    }
    const backups = retained([...index.backups, added], retentionMs, isContinuous)
    await this.#commit(folder, { ...index, directories: result.directories, backups }, version)
    this.#distrustCount -= distrustCount
    return result
  }

  /** Removes the objects of expired backups, and of saves that can no longer commit. It may run beside anything. */
  async removeGarbage(): Promise<void> {
    const { backups } = await this.index()
    const oldest = present(backups[0], 'the index has a backup')
    const newest = present(backups.at(-1), 'the index has a backup')
    const folders = new Set(backups.map(({ folder }) => folder))
    // Every object that a later backup inherits from expired ones is in the oldest, too. Backup 1 has inherited nothing.
    const files = oldest.number === 1 ? [] : await this.#readTable(oldest)
    const inherited = new Set(files.map(({ key }) => key))
    await this.#removeAll(this.#store.list(savesPrefix), (key) => {
      const [, folder, number] = objectForm.exec(key) ?? []
      return (
        folder !== undefined && Number(number) <= newest.number && !folders.has(folder) && !inherited.has(key)
      )
    })
    if (oldest.timeline !== undefined)
      await this.#removeAll(this.timeline.piecesBefore(oldest.timeline.first))
  }

  async #ownHead(cluster: string): Promise<Head> {
    const found = await this.#readHead().catch(async (error: unknown) => {
      if (!isQuorateError(error, 'data-damaged') || !(await this.#repairIndex(cluster))) throw error
      return await this.#readHead()
    })
    const head = found ?? (await this.#createIndex(cluster))
    if (head.index.cluster !== cluster) {
      const text = `${this.url} has the backups of the cluster ${head.index.cluster}, and this one is ${cluster}`
      throw new QuorateError('data-wrong-cluster', `${text}: use a new prefix`)
    }
    this.#requireKey(head.index)
    return head
  }

  /** Undefined for an unused prefix. */
  async #readHead(): Promise<Head | undefined> {
    const path = `${this.url}/${indexKey}`
    try {
      const object = await this.#store.get(indexKey, indexBytesMax)
      if (object !== undefined) return { index: decodeIndex(object.bytes, path), version: object.version }
      // Backups without an index are damage: a new index would turn them into garbage.
      for await (const { key } of this.#store.list(savesPrefix))
        if (objectForm.test(key) && isTableKey(key))
          throw new QuorateError('data-damaged', `${path} is missing`)
      return undefined
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      throw new QuorateError(error.code, `${error.message}. ${indexRemedy}`)
    }
  }

  /** Puts the newest copy in the place of a lost or damaged index. Returns false if this cluster has none. */
  async #repairIndex(cluster: string): Promise<boolean> {
    const found = await this.#store.get(indexKey, indexBytesMax)
    if (found !== undefined && indexIn(found.bytes) !== undefined) return true
    const copies: { readonly key: string; readonly number: number }[] = []
    for await (const { key } of this.#store.list(savesPrefix))
      if (key.endsWith(`/${indexKey}`)) copies.push({ key, number: Number(objectForm.exec(key)?.[2] ?? 0) })
    // An older copy would turn the newest backup into garbage, and name expired ones.
    const newest = copies.reduce((highest, { number }) => Math.max(highest, number), 1)
    for (const { key } of copies.filter(({ number }) => number === newest)) {
      const copy = await this.#store.get(key, indexBytesMax)
      if (copy === undefined || indexIn(copy.bytes)?.cluster !== cluster) continue
      await this.#store.putIf(indexKey, copy.bytes, found?.version)
      return true
    }
    return false
  }

  /** Creates the index and reads it back. The result names another cluster if that was faster. */
  async #createIndex(cluster: string): Promise<Head> {
    await this.#requireConditions()
    const index: StoreIndex = {
      format: indexFormat,
      cluster,
      directories: {},
      keyId: this.#keyId,
      backups: [],
    }
    await this.#store.putIf(indexKey, encodeChecked(index), undefined)
    const head = await this.#readHead()
    if (head !== undefined) return head
    throw new QuorateError('unimplemented', `${this.url} does not return an object that was just written`)
  }

  /** Tests conditional writes. Some servers ignore the conditions, and others refuse even the version that they have named. */
  async #requireConditions(): Promise<void> {
    const key = `${newFolder(1)}/probe`
    const isWritten = (expected?: string): Promise<boolean> =>
      this.#store.putIf(key, Uint8Array.of(0), expected)
    await isWritten()
    const isIgnored = (await isWritten()) || (await isWritten(`"${'0'.repeat(32)}"`))
    const isReplaced = await this.#store.putIf(
      key,
      Uint8Array.of(1),
      (await this.#store.get(key, 1))?.version,
    )
    // A retry of a write that has succeeded is refused too, so only the content tells.
    const isRefused = !isReplaced && (await this.#store.get(key, 1))?.bytes[0] === 0
    await this.#store.remove(key)
    if (!isIgnored && !isRefused) return
    const fault = isIgnored
      ? 'ignores conditional writes (If-Match, If-None-Match)'
      : 'refuses every write with If-Match'
    throw new QuorateError('unimplemented', `${this.url} ${fault}, which backups need`)
  }

  #requireKey({ keyId }: StoreIndex): void {
    if (keyId === this.#keyId) return
    const invalid = (problem: string): QuorateError =>
      new QuorateError('flag-invalid', `the backups in ${this.url} ${problem}`)
    if (keyId === undefined) throw invalid('are not encrypted: a key needs a new prefix')
    throw invalid(
      this.#keyId === undefined
        ? 'are encrypted: give their key with --backup-key-file'
        : 'are encrypted with another key',
    )
  }

  /** Returns the files that the next backup may inherit. None if an object is lost or truncated, so that all are saved anew. */
  async #reusableFiles(backup: StoredBackup): Promise<readonly StoredFile[]> {
    const table = await this.#readTable(backup).catch((error: unknown) => {
      if (!isQuorateError(error, 'data-damaged')) throw error
      return []
    })
    // Packed files are not inherited: one of them would keep the deleted records of all others beyond the retention.
    const files = table.filter(({ range }) => range === undefined)
    const missing = this.#objectsWith(files)
    for await (const { key, bytes } of this.#store.list(savesPrefix))
      if (bytes === undefined || bytes === missing.get(key)?.bytesMin) missing.delete(key)
    return missing.size === 0 ? files : []
  }

  #objectsWith(files: readonly StoredFile[]): Map<string, StoredObject> {
    const objects = new Map<
      string,
      { readonly key: string; bytesMin: number; readonly files: StoredFile[] }
    >()
    for (const file of files) {
      const key = file.range?.pack ?? file.key
      const object = objects.get(key) ?? { key, bytesMin: 0, files: [] }
      objects.set(key, object)
      object.bytesMin = Math.max(object.bytesMin, file.range?.end ?? storedBytesOf(file.bytes, this.#secret))
      object.files.push(file)
    }
    return objects
  }

  async #readTable(backup: StoredBackup): Promise<readonly StoredFile[]> {
    const key = tableKeyOf(backup)
    const bytes = await downloadWhole(this.#objects, key, tableBytesMax)
    return decodeChecked(utf8Decode(bytes) ?? '', tableShape, `${this.url}/${key}`)
  }

  async #writeTable(folder: string, files: readonly StoredFile[]): Promise<void> {
    const bytes = encodeChecked(files)
    if (bytes.length > tableBytesMax)
      throw new QuorateError(
        'request-too-large',
        `a backup cannot have ${files.length} files: use a new prefix`,
      )
    const upload = this.#objects.upload(tableKeyOf({ folder }))
    try {
      await upload.write(bytes)
      await upload.finish()
    } finally {
      await upload.abort()
    }
  }

  /** Replaces the index if it is still at `version`. After an error the backup may exist, so its objects must stay. */
  async #commit(folder: string, index: StoreIndex, version: string): Promise<void> {
    const bytes = encodeChecked(index)
    if (bytes.length > indexBytesMax)
      throw new QuorateError('flag-invalid', `the index of ${this.url} is full: shorten the retention`)
    await this.#store.putIf(`${folder}/${indexKey}`, bytes, undefined)
    if (await this.#store.putIf(indexKey, bytes, version)) return
    const head = await this.#readHead()
    if (head?.index.backups.some((backup) => backup.folder === folder)) return
    throw new QuorateError(
      'data-locked',
      `another save into ${this.url} has ended first, so this one is discarded`,
    )
  }

  async #removeAll(
    listed: AsyncIterable<ListedObject>,
    isGarbage: (key: string) => boolean = () => true,
  ): Promise<void> {
    const keys: string[] = []
    for await (const { key } of listed) {
      if (isGarbage(key)) keys.push(key)
      if (keys.length === removedKeysMax) await this.#store.remove(...keys.splice(0))
    }
    if (keys.length > 0) await this.#store.remove(...keys)
  }
}

export function tableKeyOf({ folder }: Pick<StoredBackup, 'folder'>): string {
  return `${folder}/files`
}

export function isTableKey(key: string): boolean {
  return key.endsWith('/files')
}

/** Decodes an index, or returns undefined if it is damaged. Error: `format-unsupported`. */
function indexIn(bytes: Uint8Array): StoreIndex | undefined {
  try {
    return decodeIndex(bytes, indexKey)
  } catch (error) {
    if (!isQuorateError(error, 'data-damaged')) throw error
    return undefined
  }
}

function newFolder(number: number): string {
  return `${savesPrefix}${String(number).padStart(10, '0')}-${randomBytes(8).toString('hex')}`
}
