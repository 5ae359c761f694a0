// The timeline in virtual time. The cluster is a counter, and each increment has the numbers since the one before.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import test from 'node:test'
import { MemoryStore } from '../../../../test/support/memory-store.ts'
import { WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { sleep } from '../../../base/io/index.ts'
import { ByteWriter, messageOf, present, QuorateError } from '../../../base/util/index.ts'
import { writeDurably } from '../../../kafka/backup/index.ts'
import { frameOf, writeFrame } from '../increments/frames.ts'
import { type IncrementPart, type IncrementRequest, type OfflinePart, Replay } from '../increments/index.ts'
import { dated } from '../increments/offline-parts.ts'
import {
  announced,
  type BackupRecord,
  demanded,
  hasMet,
  knownMarks,
  lost,
  succeeded,
} from '../schedule/backup-record.ts'
import { BackupStore } from './backup-store.ts'
import { backUpContinuously } from './continuous-backup.ts'
import { type BaseState, isBaseDue, periodMsOf } from './pace.ts'
import { ReadBack } from './read-back.ts'
import { planRestore, readPlanned, type StateSource } from './restore-plan.ts'
import { isBase } from './store-index.ts'
import { pieceBytes, pieceKeys } from './timeline.ts'

const periodMs = 10_000

function encoded(series: string, bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter()
  writeFrame(writer, frameOf('append', series, bytes))
  return writer.view()
}

/** A read that never ends. */
async function* endless(): AsyncGenerator<number, void, void> {
  yield await new Promise<number>(() => undefined)
}

class Story {
  readonly world = new WiredCluster(0)
  readonly machine = this.world.createMachine('n1')
  readonly time = this.machine.boot().time
  readonly objects = new MemoryStore()
  readonly store: BackupStore
  readonly problems: string[] = []
  /** Those that restores have tried. */
  readonly readBases: number[] = []
  /** What the cluster knows. */
  record: BackupRecord = { sinceMs: 0, failures: 0, failedMembers: [] }
  count = 0
  loggedBytes = 0
  /** What the next attempts at an increment do after their numbers. */
  readonly twists: ('large' | 'large and failing')[] = []
  /** What the increments leave out. */
  older: readonly OfflinePart[] = []
  duringBase: () => Promise<void> = async () => undefined
  /** The count in each base, by the time when it began. */
  readonly #bases = new Map<number, number>()

  constructor(secret?: Uint8Array) {
    this.store = new BackupStore(this.objects, this.time, secret)
  }

  /** Starts a writer with the marks as they are now. */
  async start(intervalMs = 3_600_000, retentionMs = intervalMs): Promise<void> {
    const { store, time, record } = this
    void backUpContinuously({
      store,
      time,
      marks: knownMarks(record),
      hasBackup: record.savedMs !== undefined,
      periodMs,
      intervalMs,
      retentionMs,
      cluster: 'a',
      increment: (request) => this.#increment(request),
      loggedBytes: async () => this.loggedBytes,
      announce: async (last, next) => {
        this.record = announced(this.record, last, next)
      },
      awaitDemand: async (known, waitMs) => {
        if ((this.record.demand ?? 0) <= known) await sleep(time, waitMs)
        return this.record.demand ?? 0
      },
      lost: async (problem) => {
        this.record = lost(this.record, problem, time.wallMs())
      },
      saveBase: (request) =>
        store.save(request, async (disk, number) => {
          this.#bases.set(request.beganMs, this.count)
          await writeDurably(disk, disk.path, `data${number}`, [Uint8Array.of(1)])
          await this.duringBase()
          return { directories: {} }
        }),
      report: (event) => {
        if (event.kind === 'base-failed') this.problems.push(event.problem)
        if (event.kind === 'saved') this.record = succeeded(this.record, event)
      },
    }).catch((error: unknown) => this.problems.push(messageOf(error)))
    await this.world.scheduler.run(periodMs / 2)
  }

  /** Counts once in each period. */
  async countTo(end: number): Promise<void> {
    while (this.count < end) {
      this.count++
      await this.world.scheduler.run(periodMs)
    }
  }

  /** Ends the writer by a failure of the store. */
  async interrupt(): Promise<void> {
    const { around } = this.objects
    this.objects.around = () => Promise.reject(new QuorateError('connect-failed', 'away'))
    await this.countTo(this.count + 1)
    assert.deepEqual(this.problems.splice(0), ['away'])
    this.objects.around = around
  }

  /** Puts other objects in place of all, and returns the old ones. */
  mount(volume: MemoryStore['objects'] = new Map()): MemoryStore['objects'] {
    const { objects } = this.objects
    const before = new Map(objects)
    objects.clear()
    for (const [key, object] of volume) objects.set(key, object)
    return before
  }

  /** Removes the first object with such a key, and returns that. */
  lose(form: RegExp): string {
    const key = present(
      [...this.objects.objects.keys()].find((each) => form.test(each)),
      'the object exists',
    )
    this.objects.objects.delete(key)
    return key
  }

  /** Changes the last byte of the first object with such a key, and returns that. A disk does so and keeps the version. */
  overwrite(form: RegExp, keepsVersion = false): string {
    const { objects } = this.objects
    const [key, { bytes, version }] = present(
      [...objects].find(([each]) => form.test(each)),
      'the object exists',
    )
    const changed = bytes.map((byte, at) => (at === bytes.length - 1 ? byte ^ 1 : byte))
    if (keepsVersion) objects.set(key, { bytes: changed, version })
    else this.objects.set(key, changed)
    return key
  }

  /** The restored count, after a check that no number is missing or there twice. */
  async restore(atMs?: number): Promise<number> {
    const { result, detour } = await readPlanned(this.store, await planRestore(this.store, atMs), (source) =>
      this.#countIn(source),
    )
    if (detour !== undefined) this.problems.push(detour)
    return result
  }

  /** The count that a restore gives at the time up to which each base is said to reach. */
  async reachedCounts(): Promise<(number | undefined)[]> {
    const links = (await this.store.index()).backups.filter(isBase).map(({ timeline }) => timeline)
    const counts: (number | undefined)[] = []
    for (const commit of await this.store.timeline.reaches(links))
      counts.push(commit && (await this.restore(commit.endedMs)))
    return counts
  }

  async #countIn({ backup, stored, addIncrements }: StateSource): Promise<number> {
    this.readBases.push(backup.number)
    for (const { path } of stored.files()) await buffer(stored.read(`${stored.path}/${path}`))
    const series = new Map<string, Uint8Array[]>()
    const read = (name: string) => series.get(name) ?? []
    const replay = new Replay({
      read,
      append: (name, chunk) => series.set(name, [...read(name), chunk]),
      clear: (name) => series.delete(name),
    })
    await addIncrements?.(replay)
    let count = this.#bases.get(backup.beganMs) ?? 0
    for (const [number] of read('numbers')) assert.equal(number, ++count)
    return count
  }

  async *#increment({ after, hasAllRows }: IncrementRequest): AsyncIterable<IncrementPart> {
    const { count: revision } = this
    for (let number = (after?.revision ?? revision) + 1; number <= revision; number++)
      yield encoded('numbers', Uint8Array.of(number))
    const twist = this.twists.shift()
    if (twist !== undefined) yield* [pieceBytes, 1].map((bytes) => encoded('filler', new Uint8Array(bytes)))
    if (twist === 'large and failing') throw new QuorateError('leader-changed', 'an election')
    yield {
      cursor: {
        term: 1,
        revision,
        partitions: {},
        redis: {},
        older: this.older.map((part) => dated(part, after?.older ?? [], part.savedMs)),
      },
      hasChanges: hasAllRows || revision !== after?.revision,
    }
  }
}

test('retention keeps every time within it, and removes the pieces before', async () => {
  const story = new Story(randomBytes(32))
  await story.start(50_000, 200_000)
  await story.countTo(60)
  for (let back = 0; back <= 20; back++)
    assert.equal(await story.restore(story.time.wallMs() - back * periodMs), 60 - back)
  assert.ok([...story.objects.objects.keys()].filter((key) => key.startsWith('timeline/')).length < 35)
  for (const { bytes } of story.objects.objects.values()) assert.ok(!Buffer.from(bytes).includes('numbers'))
})

test('increments go on while a base is slow, and after it has failed', async () => {
  const story = new Story()
  await story.start(50_000)
  story.duringBase = async () => {
    await sleep(story.time, 100_000)
    throw new QuorateError('overloaded', 'too slow')
  }
  for (let count = 1; count < 20; count++) {
    await story.countTo(count)
    assert.equal(await story.restore(), count)
  }
  assert.deepEqual(story.problems, ['too slow'])
})

test('a writer that finds a group offline hands over once, and the backup is then as old as that group', async () => {
  const story = new Story()
  await story.start(50_000)
  await story.countTo(1)
  story.older = [{ group: 2, hasDatabases: true, savedMs: 5 }]
  await story.countTo(2)
  assert.match(
    story.problems.splice(0).join(),
    /without the groups that are offline, and has group 2 as of 1970/,
  )
  await story.start(50_000)
  await story.countTo(9)
  assert.deepEqual([await story.restore(), story.problems], [9, []])
  assert.partialDeepStrictEqual(story.record, { savedMs: 5, offlineGroups: 1 })
  assert.deepEqual((await story.store.index()).backups.at(-1)?.older, [{ group: 2, savedMs: 5 }])
})

test('a base does not count if a group goes offline before its increment', async () => {
  const story = new Story()
  await story.start(50_000)
  story.duringBase = async () => {
    story.older = [{ group: 2, hasDatabases: true, savedMs: 5 }]
  }
  await story.countTo(9)
  assert.equal((await story.store.index()).backups.length, 1)
  assert.match(story.problems.join(), /a group has gone offline during the base/)
})

test('an increment of several pieces counts once, without the pieces of a failed attempt', async () => {
  const story = new Story()
  await story.start()
  story.twists.push('large and failing', 'large')
  await story.countTo(1)
  assert.equal(await story.restore(), 1)
  assert.ok(story.objects.objects.delete('timeline/000000000004'))
  assert.equal(await story.restore(), 0)
  assert.partialDeepStrictEqual(await story.store.timeline.end(undefined), { last: 3, committed: 1 })
})

test('the next writer continues without a base, but not a cluster that has missed increments', async () => {
  const story = new Story()
  await story.start()
  const { record } = story
  await story.interrupt()
  await story.start()
  await story.countTo(3)
  assert.deepEqual([await story.restore(), (await story.store.index()).backups.length], [3, 1])
  story.record = record
  await story.start()
  assert.match(story.problems.join(), /a copy of this one: use a new prefix/)
  await assert.rejects(
    story.store.save({ cluster: 'a', beganMs: 0, retentionMs: 1 }, () => assert.fail()),
    /has a continuous backup/,
  )
})

test('a copy of the cluster does not continue after later increments of a writer that it knows', async () => {
  const story = new Story()
  await story.start()
  const { record } = story
  await story.countTo(2)
  await story.interrupt()
  story.record = record
  await story.start()
  assert.match(story.problems.join(), /a copy of this one: use a new prefix/)
})

test('an offline group has no copy in a first base, although earlier increments had it', async () => {
  const story = new Story()
  const putIf = story.objects.putIf.bind(story.objects)
  story.objects.putIf = async (key, bytes, expected) =>
    (key !== 'index' || expected === undefined) && (await putIf(key, bytes, expected))
  await story.start()
  assert.match(story.problems.join(), /another save .* has ended first/)
  story.objects.putIf = putIf
  story.older = [{ group: 2, hasDatabases: true, savedMs: 5 }]
  await story.start()
  assert.deepEqual((await story.store.index()).backups.at(-1)?.older, [{ group: 2 }])
})

test('of two writers, only one gets the next piece, also if requests arrive twice', async () => {
  const story = new Story()
  await story.start()
  await story.start()
  story.objects.around = async (request) => {
    request()
    return request()
  }
  await story.countTo(3)
  assert.deepEqual(story.problems, [
    'another node has written s3://bucket/prefix/timeline/000000000002 first',
  ])
  assert.equal(await story.restore(), 3)
})

test('a first base that is committed late is continued without a hole', async () => {
  const story = new Story()
  const { objects, time } = story
  const putIf = objects.putIf.bind(objects)
  objects.putIf = async (key, bytes, expected) => {
    if (key === 'index' && expected !== undefined) await sleep(time, 4 * periodMs)
    return await putIf(key, bytes, expected)
  }
  await story.start()
  await story.countTo(2)
  await story.start()
  await story.world.scheduler.run(5 * periodMs)
  assert.equal(await story.restore(), 2)
})

test('a damaged or missing piece is named with the last time before it, and the next writer saves a base', async () => {
  const story = new Story()
  await story.start()
  await story.countTo(4)
  const key = 'timeline/000000000003'
  const bytesOf = (name: string) => present(story.objects.objects.get(name), 'the piece exists').bytes
  const whole = bytesOf(key)
  for (const bytes of [
    whole.with(-1, 9),
    whole.with(20, 9),
    whole.subarray(0, 9),
    bytesOf('timeline/000000000002'),
    undefined,
  ]) {
    if (bytes === undefined) story.objects.objects.delete(key)
    else story.objects.set(key, bytes)
    const [, time = ''] =
      /000003.* whole up to --at (.*)/.exec(await story.restore().then(String, messageOf)) ?? []
    assert.equal(await story.restore(Date.parse(time)), 1)
  }
  await story.interrupt()
  await story.start()
  await story.countTo(15)
  assert.equal(await story.restore(), 15)
})

test('the next writer continues the last increment that is left, whichever newer ones are lost or damaged', async () => {
  const cases = [
    { lost: [4, 5, 6], damaged: [] },
    { lost: [], damaged: [6] },
    { lost: [3, 4], damaged: [5, 6] },
  ]
  for (const { lost: missing, damaged } of cases) {
    const story = new Story()
    await story.start()
    await story.countTo(3)
    await story.interrupt()
    await story.start()
    await story.countTo(5)
    await story.interrupt()
    const keyOf = (number: number): string => pieceKeys(number, number).join()
    assert.equal(
      [...story.objects.objects.keys()].findLast((key) => key.startsWith('timeline/')),
      keyOf(6),
    )
    for (const number of missing) story.objects.objects.delete(keyOf(number))
    for (const number of damaged) story.objects.set(keyOf(number), Uint8Array.of(1))
    await story.start()
    assert.deepEqual([await story.restore(), story.problems, story.readBases], [6, [], [1]])
    assert.match(story.record.loss?.problem ?? '', /has lost|0006 is damaged/)
    assert.deepEqual(await story.reachedCounts(), [6])
  }
})

test('a base reaches to the next one, to the newest increment, or to a missing piece', async () => {
  const story = new Story(randomBytes(32))
  await story.start(100_000, 3_600_000)
  await story.countTo(15)
  const [, second = assert.fail()] = (await story.store.index()).backups.filter(isBase)
  assert.deepEqual(await story.reachedCounts(), [await story.restore(second.endedMs), await story.restore()])
  story.lose(/^timeline\/0+4$/)
  assert.deepEqual(await story.reachedCounts(), [2, await story.restore()])
  story.lose(new RegExp(pieceKeys(second.timeline.exact, second.timeline.exact).join()))
  assert.deepEqual(await story.reachedCounts(), [2, undefined])
})

test('a store that has lost all increments gets a new base, and one that has lost its index gets the copy', async () => {
  for (const form of [/^timeline/, /^index$/]) {
    const story = new Story()
    await story.start()
    await story.countTo(2)
    await story.interrupt()
    for (const key of story.objects.objects.keys()) if (form.test(key)) story.objects.objects.delete(key)
    await story.start()
    await story.countTo(4)
    assert.deepEqual([await story.restore(), story.problems], [4, []])
    assert.notEqual(story.record.savedMs, undefined)
  }
})

test('an emptied store is noticed within a minute, also while nothing changes, and gets a new base', async () => {
  for (const isIdle of [true, false]) {
    const story = new Story()
    await story.start()
    await story.countTo(2)
    story.mount()
    await (isIdle ? story.world.scheduler.run(60_000) : story.countTo(3))
    assert.match(story.problems.join(), /no longer has the last backup/)
    assert.deepEqual([story.record.savedMs, story.objects.objects.size], [undefined, 0])
    await story.start()
    await story.countTo(5)
    assert.equal(await story.restore(), 5)
    assert.notEqual(story.record.savedMs, undefined)
  }
})

test('a volume that is mounted late gets no piece of the other timeline, and its own is continued', async () => {
  const story = new Story()
  await story.start()
  await story.countTo(2)
  await story.interrupt()
  const volume = story.mount()
  await story.start()
  assert.match(story.record.loss?.problem ?? '', /no longer has the last backup/)
  // Both timelines then have three pieces.
  await story.countTo(5)
  story.mount(volume)
  await story.countTo(6)
  assert.deepEqual([story.record.savedMs, story.objects.objects], [undefined, volume])
  await story.start()
  assert.equal(await story.restore(), 6)
})

test('nothing counts as saved from the loss of an object until a new base is stored', async () => {
  for (const form of [/\/files$/, /^saves.*\/1$/, /timeline\/0+2$/, /timeline\/0+4$/]) {
    const story = new Story()
    await story.start()
    await story.countTo(3)
    const key = story.lose(form)
    story.duringBase = () => sleep(story.time, 100_000)
    for (const waitMs of [60_000, 60_000]) {
      await story.world.scheduler.run(waitMs)
      assert.deepEqual([story.record.savedMs, story.record.problem?.includes(key)], [undefined, true])
    }
    await story.countTo(12)
    assert.deepEqual([await story.restore(), story.record.problem, story.problems], [12, undefined, []])
  }
})

test('an object that is truncated or overwritten counts as lost, and the next base does not share it', async () => {
  const truncated = (bytes: Uint8Array): Uint8Array => bytes.subarray(1)
  const overwritten = (bytes: Uint8Array): Uint8Array => bytes.map((byte) => byte ^ 1)
  // Only a list shows the tag, but the size is known from the start.
  for (const [damaged, waitMs] of [
    [truncated, 0],
    [overwritten, 60_000],
  ] as const)
    for (const form of [/\/files$/, /^saves.*\/1$/, /timeline\/0+4$/]) {
      const story = new Story(randomBytes(32))
      await story.start()
      await story.countTo(3)
      await story.world.scheduler.run(waitMs)
      const [key, { bytes }] = present(
        [...story.objects.objects].find(([each]) => form.test(each)),
        'it exists',
      )
      story.objects.set(key, damaged(bytes))
      story.duringBase = () => sleep(story.time, 70_000)
      await story.world.scheduler.run(60_000)
      assert.deepEqual([story.record.savedMs, story.record.problem?.includes(key)], [undefined, true])
      await story.countTo(15)
      assert.deepEqual([await story.restore(), story.record.problem, story.problems], [15, undefined, []])
    }
})

test('an object that is overwritten while no writer runs is found by the next one, and not shared again', async () => {
  for (const secret of [undefined, randomBytes(32)])
    for (const form of [/^saves.*\/1$/, /timeline\/0+2$/]) {
      const story = new Story(secret)
      await story.start()
      await story.countTo(3)
      await story.world.scheduler.run(60_000)
      await story.interrupt()
      const key = story.overwrite(form)
      await story.start()
      await story.countTo(5)
      assert.deepEqual([story.record.savedMs, story.record.problem?.includes(key)], [undefined, true])
      await story.countTo(12)
      assert.deepEqual([await story.restore(), story.record.problem, story.problems], [12, undefined, []])
    }
})

test('damage is found that no tag or time shows: before the first list, or by a disk', async () => {
  for (const keepsVersion of [false, true])
    for (const form of [/^saves.*\/1$/, /timeline\/0+4$/]) {
      const story = new Story()
      await story.start()
      await story.countTo(3)
      const key = story.overwrite(form, keepsVersion)
      await story.world.scheduler.run(40_000)
      assert.ok(story.record.loss?.problem.includes(key))
      await story.countTo(12)
      assert.deepEqual([await story.restore(), story.record.problem, story.problems], [12, undefined, []])
    }
})

test('a new writer first reads an object whose time is too late, also one that a later base shares', async () => {
  for (const form of [/0001-\w+\/1$/, /timeline\/0+2$/]) {
    const story = new Story()
    await story.start()
    await story.countTo(3)
    await story.interrupt()
    const key = story.overwrite(form)
    const { store, objects } = story
    // A newer base, which needs the same increments. So the object is not the newest one.
    const first = present((await store.index()).backups.find(isBase), 'there is a base')
    const request = { cluster: 'a', beganMs: 0, retentionMs: undefined, link: async () => first.timeline }
    await store.save(request, async (disk) => {
      await writeDurably(disk, disk.path, 'newer', [Uint8Array.of(1)])
      return { directories: {} }
    })
    const download = objects.download.bind(objects)
    const readKeys: string[] = []
    objects.download = (each, range) => {
      if (!each.endsWith('/files')) readKeys.push(each)
      return download(each, range)
    }
    await new Promise<void>((resolve) => void new ReadBack(store, first, resolve).check(4))
    assert.deepEqual(readKeys, [key])
  }
})

test('increments go on while the content of an object does not arrive', async () => {
  const story = new Story()
  story.store.timeline.verify = endless
  await story.start()
  await story.countTo(20)
  assert.deepEqual([await story.restore(), story.record.loss, story.problems], [20, undefined, []])
})

test('reading back takes two requests for an increment, and three in a minute', async () => {
  const story = new Story()
  await story.start()
  await story.world.scheduler.run(60_000)
  let requestCount = 0
  story.objects.around = async (request) => {
    requestCount++
    return request()
  }
  await story.world.scheduler.run(60_000)
  assert.equal(requestCount, 3)
  await story.countTo(6)
  await story.world.scheduler.run(60_000)
  assert.equal(requestCount, 3 * 3 + 6 * (1 + 2))
})

test('a check lists a limited number of objects, and the next one goes on', async () => {
  const story = new Story()
  await story.start()
  const keys = pieceKeys(2, 7_000)
  for (const key of keys) story.objects.set(key, Uint8Array.of(1))
  const base = present((await story.store.index()).backups.find(isBase), 'there is a base')
  // These pieces have no content, so their reads never end.
  story.store.timeline.verify = endless
  const create = (): ReadBack => new ReadBack(story.store, base, assert.fail)
  const [readBack, fresh] = [create(), create()]
  assert.equal(await readBack.check(7_000), undefined)
  story.objects.objects.delete('timeline/000000006001')
  const found = []
  for (const each of [readBack, readBack, readBack, fresh])
    found.push((await each.check(7_000)) !== undefined)
  assert.deepEqual(found, [false, false, true, true])
})

test('a demand is met at once, and only by an increment that begins after it', async () => {
  const story = new Story()
  await story.start()
  story.objects.around = (request) => sleep(story.time, 1_000).then(request)
  for (const count of [1, 2]) {
    story.count = count
    story.record = demanded(story.record, 0)
    await story.world.scheduler.run(1_500)
  }
  const isMet = await story.world.scheduler.runUntil(
    () => hasMet(story.record, 2),
    story.world.scheduler.now + 2_500,
  )
  story.objects.around = async (request) => request()
  assert.deepEqual([isMet, await story.restore()], [true, 2])
})

test('a damaged base is replaced by the newest one that lacks its damaged object, and that is said', async () => {
  const cases = [
    [/0004-\w+\/files/, [3]],
    [/0004-\w+\/1/, [4, 3]],
    // The later bases share it.
    [/0002-\w+\/1/, [4, 1]],
  ] as const
  for (const [form, readBases] of cases) {
    const story = new Story()
    await story.start(50_000, 3_600_000)
    await story.countTo(18)
    const key = story.lose(form)
    assert.deepEqual([await story.restore(), story.readBases], [18, readBases])
    assert.match(
      story.problems.join(),
      new RegExp(`base 4 cannot be used: .*${key} is missing. The older base`),
    )
    assert.equal(await story.restore(story.time.wallMs() - periodMs), 17)
  }
})

test('an older base gives no older state if an increment is missing too', async () => {
  const story = new Story()
  await story.start(50_000, 3_600_000)
  await story.countTo(18)
  story.lose(/0004-\w+\/files/)
  story.lose(/timeline\/0+14$/)
  await assert.rejects(story.restore(), /files is missing. An older base does not help: .*0014 is missing/)
  assert.deepEqual(story.readBases, [3])
})

test('every time is restored exactly although the clock was wrong for some increments and a base', async () => {
  const monthMs = 30 * 86_400_000
  for (const [stepMs, firstWrong] of [
    [monthMs, 8],
    [-monthMs, 8],
    [25_000, 8],
    [-25_000, 8],
    [monthMs, 0],
  ] as const) {
    const story = new Story(stepMs > 0 ? randomBytes(32) : undefined)
    const { clock } = story.machine
    const zeroMs = clock.wallMs + periodMs / 2
    if (firstWrong > 0) await story.start(50_000, 3_600_000)
    await story.countTo(firstWrong)
    clock.jumpWall(stepMs)
    if (firstWrong === 0) await story.start(50_000, 3_600_000)
    await story.countTo(firstWrong + 8)
    clock.jumpWall(-stepMs)
    await story.countTo(24)
    for (let count = 0; count <= 24; count++)
      assert.equal(await story.restore(zeroMs + count * periodMs), count, `a step of ${stepMs} ms`)
  }
})

test('a base is due after its interval or after many bytes, but not without changes', () => {
  const [hourMs, gibibyte] = [3_600_000, 1024 ** 3]
  const newest = {
    beganMs: 0,
    timeline: { first: 1, exact: 1, priorBytes: gibibyte, wholeBytes: 5 * gibibyte },
  }
  const usual: BaseState = {
    newest,
    committed: 2,
    totalBytes: 0,
    hasLoss: false,
    restedMs: 60_000,
    failures: 0,
    nowMs: hourMs,
  }
  const cases: readonly (readonly [Partial<BaseState>, boolean])[] = [
    [{}, true],
    [{ nowMs: hourMs - 1 }, false],
    [{ committed: 1 }, false],
    [{ committed: 1, nowMs: 0, hasLoss: true }, true],
    [{ restedMs: 59_000 }, false],
    [{ failures: 1 }, false],
    [{ failures: 5_000, restedMs: 600_000 }, true],
    [{ nowMs: -hourMs, restedMs: hourMs }, true],
    [{ nowMs: 60_000, totalBytes: 6 * gibibyte }, false],
    [{ nowMs: 60_000, totalBytes: 7 * gibibyte }, true],
  ]
  for (const [changes, isDue] of cases)
    assert.equal(
      isBaseDue({ ...usual, ...changes }, { intervalMs: hourMs, retentionMs: hourMs }),
      isDue,
      JSON.stringify(changes),
    )
})

test('increments come more often when each would fill a piece', () => {
  assert.deepEqual(
    [0, 2_000, pieceBytes / 4_000, pieceBytes].map((bytesPerMs) => periodMsOf(periodMs, bytesPerMs)),
    [10_000, 10_000, 3_000, 1_000],
  )
})

test('a sudden load does not wait for the end of the period', async () => {
  const story = new Story()
  await story.start()
  const restoreAfter = async (bytes: number): Promise<number> => {
    story.count++
    story.loggedBytes += bytes
    await story.world.scheduler.run(1_500)
    return await story.restore()
  }
  assert.equal(await restoreAfter(pieceBytes / 2), 0)
  assert.equal(await restoreAfter(pieceBytes / 2), 2)
  assert.equal(await restoreAfter(pieceBytes / 2), 2)
})
