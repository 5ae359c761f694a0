import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import test from 'node:test'
import { MemoryStore } from '../../../../test/support/memory-store.ts'
import { isThorough } from '../../../../test/support/slow.ts'
import { isQuorateError, present, QuorateError, SeededRandom } from '../../../base/util/index.ts'
import { writeDurably } from '../../../kafka/backup/index.ts'
import { BackupStore, type SaveRequest } from './backup-store.ts'
import { encodeChecked } from './checked-json.ts'
import { encrypted } from './encryption.ts'
import { packedBytesMax } from './packs.ts'
import { backupAt, retained } from './store-index.ts'

const clock = { nowMs: 0, wallMs: () => ++clock.nowMs }
const request: SaveRequest = { cluster: 'a', beganMs: 0, retentionMs: undefined }

/** Backup N adds the file N, and keeps the two before it. Returns N. */
async function save(store: BackupStore, changes: Partial<SaveRequest> = {}): Promise<number> {
  const saved = await store.save({ ...request, ...changes }, async (disk, number) => {
    await writeDurably(disk, disk.path, String(number), [Buffer.from(`content ${number}`)])
    await disk.remove(`${disk.path}/${number - 3}`)
    return { number, directories: {} }
  })
  return saved.number
}

/** Reads and checks all files of all backups, and returns their names. */
async function contentOf(store: BackupStore): Promise<string[]> {
  const index = await store.index()
  const all: string[] = []
  for (const backup of index.backups) {
    const disk = await store.open(index, backup)
    const names = await disk.list(disk.path)
    for (const name of names)
      assert.equal(String(await buffer(disk.read(`${disk.path}/${name}`))), `content ${name}`)
    all.push(names.join())
  }
  return all
}

function keyOf({ objects }: MemoryStore, form: RegExp): string {
  return present(
    [...objects.keys()].find((key) => form.test(key)),
    'the object exists',
  )
}

test('backups share objects, and only what no retained backup uses is removed', async () => {
  const memory = new MemoryStore()
  const store = new BackupStore(memory, clock)
  const foreign = ['notes', 'saves/notes', 'other/saves/0000000001-0000000000000000/1']
  for (const key of foreign) memory.set(key, Uint8Array.of(1))
  for (let i = 0; i < 6; i++) await save(store, { retentionMs: 1 })
  await store.removeGarbage()
  assert.deepEqual(await contentOf(store), ['3,4,5', '4,5,6'])
  assert.deepEqual(
    [...memory.objects.keys()].map((key) => key.replace(/^saves\/0+(\d)-\w+/, '$1')),
    [...foreign, 'index', '3/1', '4/1', '5/1', '5/files', '5/index', '6/1', '6/files', '6/index'],
  )
})

test('small files share one object, which expires with its backup', async () => {
  for (const secret of [undefined, randomBytes(32)]) {
    const memory = new MemoryStore()
    const store = new BackupStore(memory, clock, secret)
    const contents = [7, 0, packedBytesMax, 70_000, ...new Array(100).fill(9)].map((size) =>
      randomBytes(size),
    )
    const objects = () => [...memory.objects.keys()].flatMap((key) => /01-\w+\/(\d+)$/.exec(key)?.[1] ?? [])
    await store.save({ ...request, isPacked: () => true }, async (disk) => {
      for (const [at, content] of contents.entries()) await writeDurably(disk, disk.path, `f${at}`, [content])
      return { directories: {} }
    })
    assert.deepEqual(objects(), ['3', '1'])

    const index = await store.index()
    const saved = await store.open(index, present(index.backups[0], 'it is saved'))
    const read = (at: number) => buffer(saved.read(`${saved.path}/f${at}`))
    for (const [at, content] of contents.entries()) assert.ok(content.equals(await read(at)))
    const pack = keyOf(memory, /\/1$/)
    memory.set(pack, (await buffer(memory.download(pack))).subarray(0, -1))
    await assert.rejects(read(contents.length - 1), { code: 'data-damaged', message: new RegExp(`${pack}$`) })

    await store.save({ ...request, retentionMs: 0 }, async (disk) => {
      assert.deepEqual(await disk.list(disk.path), ['f2'])
      return { directories: {} }
    })
    await store.removeGarbage()
    assert.deepEqual(objects(), ['3'])
  }
})

test('retention keeps the backup for every time within it, and always the newest', () => {
  const backups = [10, 20, 30].map((endedMs) => ({
    number: endedMs,
    folder: '',
    beganMs: endedMs - 5,
    endedMs,
    bytes: 0,
  }))
  assert.deepEqual(
    [9, 10, 19, 20, 99].map((ms) => backupAt(backups, ms)?.number),
    [undefined, 10, 10, 20, 30],
  )
  assert.deepEqual(
    [30, 11, 10, 1, 0].map((ms) => retained(backups, ms, false).length),
    [3, 3, 2, 2, 1],
  )
})

test('a wrong clock lets no base expire early, and keeps none for ever', () => {
  const cases = [
    ['a right clock, with one base to spare', '0 10 20 30 40 50', '20 30 40 50'],
    ['ahead', '0 10 20 30 900', '10 20 30 900'],
    ['ahead for two bases', '0 10 20 900 910', '10 20 900 910'],
    ['ahead twice', '0 10 900 20 910', '0 10 900 20 910'],
    ['ahead long ago', '0 900 10 20 30 40', '10 20 30 40'],
    ['behind', '900 910 920 0', '900 910 920 0'],
    ['right again after that', '900 910 920 0 930', '900 910 920 0 930'],
  ] as const
  const keptOf = (given: string, isContinuous: boolean): string => {
    const backups = given.split(' ').map((word) => ({ endedMs: Number(word) }))
    return retained(backups, 20, isContinuous)
      .map(({ endedMs }) => endedMs)
      .join(' ')
  }
  for (const [name, given, kept] of cases) assert.equal(keptOf(given, true), kept, name)
  assert.equal(keptOf('0 5 10 15 900', false), '0 5 10 15 900')
})

test('every listed backup is whole while saves of two clusters race, stall, repeat requests and fail', async () => {
  const seeds = isThorough ? 50 : 6
  let savedCount = 0
  for (let seed = 1; seed <= seeds; seed++) {
    const random = new SeededRandom(seed)
    const memory = new MemoryStore()
    const store = new BackupStore(memory, clock)
    const disturb = async (): Promise<void> => {
      for (let turns = random.between(0, random.chance(0.05) ? 1_000 : 5); turns > 0; turns--)
        await Promise.resolve()
      if (random.chance(0.01)) throw new QuorateError('connect-failed', 'lost')
    }
    memory.around = async (run) => {
      await disturb()
      if (random.chance(0.1)) run()
      const result = run()
      await disturb()
      return result
    }
    const winners = new Map<number, string>()
    const writers = ['a', 'a', 'a', 'b', 'b'].map(async (cluster) => {
      for (let round = 0; round < 6; round++) {
        try {
          const number = await save(store, { cluster, retentionMs: 3 })
          assert.equal(winners.has(number), false, `seed ${seed}`)
          winners.set(number, cluster)
          await store.removeGarbage()
        } catch (error) {
          if (!isQuorateError(error)) throw error
        }
        const frozen = new MemoryStore()
        for (const [key, { bytes }] of memory.objects) frozen.set(key, bytes)
        if (winners.size > 0)
          await assert.doesNotReject(contentOf(new BackupStore(frozen, clock)), `seed ${seed}`)
      }
    })
    await Promise.all(writers)
    assert.equal(new Set(winners.values()).size, 1, `seed ${seed}`)
    savedCount += winners.size
  }
  assert.ok(savedCount > 4 * seeds, `only ${savedCount} saves`)
})

test('a save succeeds when each request is repeated, and a failed one leaves nothing', async () => {
  const memory = new MemoryStore()
  const store = new BackupStore(memory, clock)
  memory.around = async (run) => {
    run()
    return run()
  }
  await save(store)
  const before = new Map(memory.objects)
  const failing = store.save(request, async (disk) => {
    await writeDurably(disk, disk.path, 'part', [Uint8Array.of(1)])
    throw new Error('the member has died')
  })
  await assert.rejects(failing, /has died/)
  assert.deepEqual(memory.objects, before)
})

test('a damaged or missing object is named, and the save after a loss inherits nothing', async () => {
  const memory = new MemoryStore()
  const store = new BackupStore(memory, clock)
  await save(store)
  const key = keyOf(memory, /\/1$/)
  for (const text of ['content 2', 'content', 'content 11']) {
    memory.set(key, Buffer.from(text))
    await assert.rejects(contentOf(store), { code: 'data-damaged', message: new RegExp(`${key} is damaged`) })
  }
  memory.objects.delete(key)
  await assert.rejects(contentOf(store), { code: 'data-damaged', message: new RegExp(`${key} is missing`) })
  await save(store, { retentionMs: 0 })
  assert.deepEqual(await contentOf(store), ['2'])
})

test('a save puts the newest copy in the place of a lost or damaged index', async () => {
  const memory = new MemoryStore()
  const store = new BackupStore(memory, clock)
  for (let i = 0; i < 2; i++) await save(store)
  memory.objects.delete('index')
  await assert.rejects(store.index(), /index is missing. Each folder/)
  await assert.rejects(save(store, { cluster: 'b' }), /index is missing/)
  await save(store)
  memory.set('index', Buffer.from('{}'))
  await save(store)
  assert.deepEqual(await contentOf(store), ['1', '1,2', '1,2,3', '2,3,4'])
})

test('a newer index stops saves, and so does a lost one without its newest copy', async () => {
  const memory = new MemoryStore()
  const store = new BackupStore(memory, clock)
  await save(store)
  const damagedCopy = 'saves/0000000002-0000000000000000/index'
  memory.set(damagedCopy, Buffer.from('{}'))
  memory.objects.delete('index')
  await assert.rejects(save(store), /index is missing. Each folder/)
  memory.set('index', Buffer.from('{}'))
  await assert.rejects(save(store), /index does not match its checksum. Each folder/)
  memory.objects.delete(damagedCopy)
  memory.set('index', encodeChecked({ format: 2 }))
  await assert.rejects(save(store), { code: 'format-unsupported' })
  memory.set('index', await buffer(memory.download(keyOf(memory, /\/index$/))))
  memory.set('index', encodeChecked({ ...(await store.index()), later: true }))
  await save(store)
  assert.deepEqual(await contentOf(store), ['1', '1,2'])
  assert.ok('later' in (await store.index()))
})

test('a store that ignores either condition is refused', async () => {
  for (const ignoresMatch of [true, false]) {
    const memory = new MemoryStore()
    const putIf = memory.putIf.bind(memory)
    memory.putIf = (key, bytes, expected) =>
      putIf(
        key,
        bytes,
        (expected !== undefined) === ignoresMatch ? memory.objects.get(key)?.version : expected,
      )
    await assert.rejects(save(new BackupStore(memory, clock)), /ignores conditional writes/)
    assert.equal(memory.objects.size, 0)
  }
})

test('a store that refuses the right version is refused before anything is uploaded', async () => {
  const memory = new MemoryStore()
  const putIf = memory.putIf.bind(memory)
  memory.putIf = async (key, bytes, expected) => expected === undefined && (await putIf(key, bytes, expected))
  await assert.rejects(save(new BackupStore(memory, clock)), /refuses every write with If-Match/)
  assert.equal(memory.objects.size, 0)
})

test('encrypted backups show no content, and need their key', async () => {
  const [memory, plain, secret] = [new MemoryStore(), new MemoryStore(), randomBytes(32)]
  await save(new BackupStore(memory, clock, secret))
  assert.deepEqual(await contentOf(new BackupStore(memory, clock, secret)), ['1'])
  for (const { bytes } of memory.objects.values())
    assert.doesNotMatch(String(Buffer.from(bytes)), /content|sha256/)
  await save(new BackupStore(plain, clock))
  for (const use of [save, contentOf]) {
    await assert.rejects(use(new BackupStore(memory, clock)), /give their key/)
    await assert.rejects(use(new BackupStore(memory, clock, randomBytes(32))), /another key/)
    await assert.rejects(use(new BackupStore(plain, clock, secret)), /not encrypted/)
  }
})

test('an encrypted object cannot be changed, cut, reordered or renamed', async () => {
  const memory = new MemoryStore()
  const objects = encrypted(memory, randomBytes(32))
  for (const size of [0, 1, 65_535, 65_536, 65_537, 131_072]) {
    const content = randomBytes(size)
    const upload = objects.upload('a')
    await upload.write(content)
    await upload.finish()
    assert.deepEqual(await buffer(objects.download('a')), content)
  }
  const whole = await buffer(memory.download('a'))
  const frame = (at: number): Buffer => whole.subarray(32 + at * 65_552, 32 + (at + 1) * 65_552)
  const cut = [0, 10, 32, 32 + 65_552, -16, -1].map((end) => whole.subarray(0, end))
  const reordered = Buffer.concat([whole.subarray(0, 32), frame(1), frame(0), frame(2)])
  for (const bytes of [...cut, reordered, whole.map((byte, at) => (at === 99 ? byte ^ 1 : byte))]) {
    memory.set('a', bytes)
    await assert.rejects(buffer(objects.download('a')), { code: 'data-damaged' })
  }
  memory.set('b', whole)
  await assert.rejects(buffer(objects.download('b')), { code: 'data-damaged' })
})
