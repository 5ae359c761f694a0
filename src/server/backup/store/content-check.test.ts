import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { MemoryStore } from '../../../../test/support/memory-store.ts'
import type { ListedObject } from '../../../base/io/index.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import { writeDurably } from '../../../kafka/backup/index.ts'
import { BackupStore } from './backup-store.ts'
import { ContentCheck, suspectKeys } from './content-check.ts'

const mebibyte = 1024 * 1024

function listed(key: string, modifiedMs: number | undefined, bytes = 0): ListedObject {
  return { key, bytes, tag: undefined, modifiedMs }
}

/** Objects without content, which arrive in parts of 1 MiB. */
class Reads {
  readonly check = new ContentCheck(
    (key) => this.#verify(key),
    () => this.damageCount++,
  )
  /** What the next reads of an object end with. */
  readonly errors = new Map<string, QuorateError[]>()
  readonly open = new Set<string>()
  damageCount = 0
  readonly #sizes = new Map<string, number>()
  #round: Record<string, number> = {}

  add(key: string, mebibytes: number, modifiedMs: number, isSuspect = false): void {
    this.#sizes.set(key, mebibytes)
    this.check.add(listed(key, modifiedMs, mebibytes * mebibyte), isSuspect)
  }

  /** The MiB that it has read of each object. */
  async round(): Promise<Record<string, number>> {
    this.#round = {}
    this.check.startRound()
    this.check.startRound()
    await nextTurn()
    return this.#round
  }

  async *#verify(key: string): AsyncGenerator<number, void, void> {
    this.open.add(key)
    try {
      for (let count = 0; count < (this.#sizes.get(key) ?? 0); count++) {
        this.#round[key] = (this.#round[key] ?? 0) + 1
        yield mebibyte
      }
      const error = this.errors.get(key)?.shift()
      if (error !== undefined) throw error
    } finally {
      this.open.delete(key)
    }
  }
}

test('an object is suspect if it is newer than a later piece or table', () => {
  const suspectsOf = (times: Record<string, number | undefined>): string[] =>
    [...suspectKeys(Object.entries(times).map(([key, ms]) => listed(key, ms)))].sort()
  assert.deepEqual(suspectsOf({ 'timeline/1': 1, 'timeline/2': 1, 'timeline/3': undefined }), [])
  assert.deepEqual(suspectsOf({ 'timeline/1': 1, 'timeline/2': 8, 'timeline/3': 9, 'timeline/4': 4 }), [
    'timeline/2',
    'timeline/3',
  ])
  // The keys of a save are not in the order of its writes.
  assert.deepEqual(suspectsOf({ 'saves/1/10': 2, 'saves/1/2': 1, 'saves/1/files': 2 }), [])
  assert.deepEqual(suspectsOf({ 'saves/1/1': 3, 'saves/1/files': 2, 'saves/2/files': 4 }), ['saves/1/1'])
  assert.deepEqual(suspectsOf({ 'saves/1/1': 5, 'saves/2/1': 3, 'saves/2/files': 4 }), ['saves/1/1'])
})

test('a round reads 100 objects or 256 MiB, and each object once', async () => {
  const reads = new Reads()
  for (let at = 0; at < 150; at++) reads.add(`small${at}`, 1, at)
  assert.deepEqual(
    Object.keys(await reads.round()),
    Array.from({ length: 100 }, (_, at) => `small${149 - at}`),
  )
  assert.equal(Object.keys(await reads.round()).length, 50)
  reads.add('large', 300, 1)
  assert.deepEqual(await reads.round(), { large: 256 })
  reads.add('newer', 250, 2)
  reads.add('small0', 1, 0)
  assert.deepEqual(await reads.round(), { large: 44, newer: 212 })
  assert.deepEqual([await reads.round(), await reads.round()], [{ newer: 38 }, {}])
})

test('of a large base, a writer reads all suspect objects first, then 1 GiB, and then 1 MiB for each round', async () => {
  const reads = new Reads()
  for (let at = 0; at < 5_000; at++) reads.add(`object${at}`, 100, at)
  reads.add('suspect', 2_048, 0, true)
  for (let count = 0; count < 8; count++) assert.deepEqual(await reads.round(), { suspect: 256 })
  let mebibytes = 0
  for (let count = 0; count < 200; count++)
    for (const each of Object.values(await reads.round())) mebibytes += each
  assert.equal(mebibytes, 1_200)
})

test('an object is damaged if its checksum is wrong, or if three reads fail', async () => {
  const away = new QuorateError('connect-failed', 'away')
  const cases = [
    [[new QuorateError('data-damaged', 'wrong')], ['wrong', 'wrong', 'wrong']],
    [
      [away, away, away],
      [undefined, undefined, 'away'],
    ],
    [
      [away, away],
      [undefined, undefined, undefined],
    ],
    [[new QuorateError('format-unsupported', 'later')], [undefined, undefined, undefined]],
  ] as const
  for (const [errors, causes] of cases) {
    const reads = new Reads()
    reads.add('a', 1, 0)
    reads.errors.set('a', [...errors])
    for (const cause of causes) {
      await reads.round()
      assert.equal(reads.check.damage?.cause, cause)
    }
    assert.equal(reads.damageCount, Number(causes[2] !== undefined))
  }
})

test('an object that is no longer needed is closed, and its damage forgotten', async () => {
  const reads = new Reads()
  reads.add('damaged', 1, 2)
  reads.add('large', 300, 1)
  reads.errors.set('damaged', [new QuorateError('data-damaged', 'wrong')])
  await reads.round()
  await reads.round()
  assert.deepEqual([reads.check.damage?.key, [...reads.open]], ['damaged', ['large']])
  reads.check.keepOnly(() => false)
  assert.deepEqual([await reads.round(), reads.check.damage, reads.open.size], [{}, undefined, 0])
})

test('a pack is verified with one download, and only the bytes of its files count', async () => {
  for (const secret of [undefined, randomBytes(32)]) {
    const memory = new MemoryStore()
    const store = new BackupStore(memory, { wallMs: () => 0 }, secret)
    const request = { cluster: 'a', beganMs: 0, retentionMs: undefined, isPacked: () => true }
    await store.save(request, async (disk) => {
      for (const [name, bytes] of Object.entries({ a: 70_000, removed: 1_000, empty: 0, b: 70_000 }))
        await writeDurably(disk, disk.path, name, [randomBytes(bytes)])
      await disk.remove(`${disk.path}/removed`)
      return { directories: {} }
    })
    const backup = present((await store.index()).backups[0], 'there is a backup')
    const pack = present((await store.objectsOf(backup)).get(`${backup.folder}/1`), 'there is a pack')
    const whole = present(memory.objects.get(pack.key), 'it is stored').bytes
    let requestCount = 0
    memory.around = async (run) => {
      requestCount++
      return run()
    }
    const verify = async (bytes: Uint8Array): Promise<void> => {
      memory.set(pack.key, bytes)
      for await (const _ of store.verify({ ...pack, files: pack.files.toReversed() }));
    }
    const flipped = (at: number): Uint8Array => whole.with(at, (whole.at(at) ?? 0) ^ 1)
    await verify(flipped(70_500))
    assert.equal(requestCount, 1)
    for (const bytes of [flipped(0), flipped(-1), whole.subarray(0, -1), whole.subarray(0, 70_500)])
      await assert.rejects(verify(bytes), { code: 'data-damaged' })
  }
})
