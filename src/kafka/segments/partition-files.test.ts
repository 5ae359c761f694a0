import assert from 'node:assert/strict'
import test from 'node:test'
import { offsetsOf, PartitionWriter } from '../../../test/support/broker/batches.ts'
import { silentLogger } from '../../base/io/index.ts'
import { type ErrorCode, isQuorateError, present, SeededRandom } from '../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import type { FileChanges, SegmentAppend } from '../state/index.ts'
import { PartitionFiles } from './partition-files.ts'
import { PartitionThreads } from './partition-parallel.ts'

const directory = '/data/events'
const first = `${directory}/a-0/00000000000000000000.log`

function createDisk(): SimulatedDisk {
  return createSimulatedDisk({ random: new SeededRandom(1) })
}

function open(disk: SimulatedDisk): PartitionFiles {
  return new PartitionFiles({ disk: disk.mount(), logger: silentLogger, directory })
}

function changes(appends: SegmentAppend[], others: Partial<FileChanges> = {}): FileChanges {
  return { restored: undefined, removed: [], appends, ...others }
}

/** The first commit after a start. */
function restored(...writers: PartitionWriter[]): FileChanges {
  const segments = writers.map(
    ({ partition, segments }) => [partition, segments.map((one) => ({ ...one }))] as const,
  )
  return changes([], { restored: new Map(segments) })
}

async function openNew(disk: SimulatedDisk): Promise<PartitionFiles> {
  const files = open(disk)
  await files.commit(restored())
  return files
}

function failsWith(code: ErrorCode, text = ''): (error: unknown) => boolean {
  return (error) => isQuorateError(error, code) && error.message.includes(text)
}

test('a read begins with the batch that contains the offset and returns whole batches', async () => {
  const files = await openNew(createDisk())
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{ recordCount: 5 }, { recordCount: 5 }, { recordCount: 5 }])]))
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 0, 1000)), [0, 5, 10])
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 7, 1000)), [5, 10])
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 7, 199)), [5])
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 7, 1)), [5])
  assert.deepEqual(await files.read('a-0', a.segments, 15, 1000), [])
})

test('a read continues in the next segments', async () => {
  const files = await openNew(createDisk())
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}, {}]), a.append([{}, {}], true), a.append([{}], true)]))
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 1, 1000)), [1, 2, 3, 4])
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 1, 250)), [1, 2])
})

test('a read returns nothing that the files do not contain yet', async () => {
  const files = await openNew(createDisk())
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}, {}])]))
  const later = changes([a.append([{}]), a.append([{}], true)])
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 0, 1000)), [0, 1])
  assert.deepEqual(await files.read('a-0', a.segments, 2, 1000), [])
  assert.equal(files.endOffset('a-0'), 2)
  await files.commit(later)
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 0, 1000)), [0, 1, 2, 3])
})

test('large batches and large segments are read with few disk reads', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(
    changes([a.append(new Array(300).fill({ size: 16 * 1024 })), a.append([{ size: 300_000 }], true)]),
  )
  await files.close()

  const later = open(disk)
  await later.commit(restored(a))
  let before = disk.countOf('read')
  const countReads = (): number => disk.countOf('read') - before
  const batches = await later.read('a-0', a.segments, 150, 1024 * 1024)
  assert.deepEqual(
    offsetsOf(batches),
    Array.from({ length: 64 }, (_, i) => 150 + i),
  )
  assert.equal(countReads(), 2, 'one for the index and one for the batches')
  before = disk.countOf('read')
  assert.equal((await later.read('a-0', a.segments, 214, 1024 * 1024)).length, 64)
  assert.equal(countReads(), 1)
  before = disk.countOf('read')
  const [large] = await later.read('a-0', a.segments, 300, 1)
  assert.equal(large?.length, 300_000)
  assert.equal(countReads(), 2)
})

test('an index that is missing or torn is built again', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append(new Array(100).fill({ size: 5000 })), a.append([{}], true)]))
  await files.close()
  const index = first.replace('.log', '.index')
  assert.ok(disk.cachedBytes(index))
  for (const damage of [() => disk.rot(index, { first: 60, end: 61 }), () => disk.remove(index)]) {
    await damage()
    const later = open(disk)
    await later.commit(restored(a))
    assert.deepEqual(offsetsOf(await later.read('a-0', a.segments, 77, 1)), [77])
    await later.close()
  }
})

test('a timestamp is found in the first batch that reaches it, although timestamps go back', async () => {
  const files = await openNew(createDisk())
  const a = new PartitionWriter('a-0')
  const stamped = (...times: number[]): { maxTimestamp: number; size: number }[] =>
    times.map((maxTimestamp) => ({ maxTimestamp, size: 50_000 }))
  await files.commit(changes([a.append(stamped(10, 30, 20, 40, 35)), a.append(stamped(33, 60), true)]))
  const find = async (timestamp: number): Promise<number | undefined> =>
    (await files.find('a-0', a.segments, timestamp))?.baseOffset
  assert.equal(await find(-1), 0)
  assert.equal(await find(20), 1)
  assert.equal(await find(31), 3)
  assert.equal(await find(41), 6)
  assert.equal(await find(61), undefined)
  const afterDeletion = await files.find('a-0', a.segments, 25, 2)
  assert.equal(afterDeletion?.baseOffset, 3)
})

test('after a start the files are cut to the restored lengths, and all others are deleted', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const [a, b] = [new PartitionWriter('a-0'), new PartitionWriter('b-0')]
  await files.commit(changes([a.append([{}, {}])]))
  const snapshot = restored(a)
  await files.commit(changes([a.append([{}]), a.append([{}], true), b.append([{}])]))
  disk.kill()

  const later = open(disk)
  await later.commit(snapshot)
  assert.deepEqual(disk.paths('cached'), [first])
  assert.equal(disk.cachedBytes(first)?.length, 200)
  await later.close()
})

test('a read that comes before the files are restored waits for that', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}, {}])]))
  await files.close()

  const later = open(disk)
  const refused = later.read('a-0', a.segments, 1, 1000)
  const other = new PartitionWriter('b-0')
  const commit = { ...restored(a), appends: [other.append([{}])] }
  disk.failNext({ operation: 'list', code: 'disk-full' })
  await assert.rejects(later.commit(commit), failsWith('disk-full'))
  await assert.rejects(refused, failsWith('disk-full'))

  const reading = later.read('a-0', a.segments, 1, 1000)
  disk.clearFaults()
  await later.commit(commit)
  assert.deepEqual(offsetsOf(await reading), [1])
  await later.close()

  const closed = open(disk)
  const stopped = closed.read('a-0', a.segments, 1, 1000)
  await Promise.all([assert.rejects(stopped, failsWith('stopped')), closed.close()])
})

test('a segment that is shorter than it was is damaged, and what is left of it can be read', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}, {}])]))
  await files.close()
  const file = await disk.open(first, { create: false })
  await file.truncate(150)
  const later = open(disk)
  await later.commit(restored(a))
  assert.equal(later.damagedSegments, 1)
  assert.deepEqual(offsetsOf(await later.read('a-0', a.segments, 0, 1000)), [0])
  await assert.rejects(later.read('a-0', a.segments, 1, 1000), failsWith('data-damaged', first))
  assert.equal(later.damagedSegments, 1)
})

test('a segment may be missing after a start, because its removal is applied again; reading it is an error', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}]), a.append([{}], true)]))
  const snapshot = restored(a)
  await files.commit(changes([], { removed: [{ partition: 'a-0', segments: [0, 1] }] }))
  disk.kill()

  const later = open(disk)
  await later.commit(snapshot)
  await assert.rejects(later.read('a-0', a.segments, 0, 1), failsWith('data-damaged', first))
  await later.commit(changes([a.append([{}])]))
  await assert.rejects(later.read('a-0', a.segments, 1, 1), failsWith('data-damaged', '0001.log'))
  await later.commit(changes([a.append([{}], true)], { removed: [{ partition: 'a-0', segments: [0, 1] }] }))
  assert.deepEqual(offsetsOf(await later.read('a-0', a.segments, 3, 1)), [3])
  assert.deepEqual(disk.paths('cached'), [`${directory}/a-0/00000000000000000003.log`])
})

test('a damaged batch is an error for its readers, and the batches before it are returned', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const a = new PartitionWriter('a-0')
  await files.commit(changes([a.append([{}, {}, {}])]))
  disk.rot(first, { first: 200, end: 220 })
  assert.deepEqual(offsetsOf(await files.read('a-0', a.segments, 0, 1000)), [0, 1])
  await assert.rejects(
    files.read('a-0', a.segments, 2, 1000),
    failsWith('data-damaged', `${first} is damaged at byte 200`),
  )
})

test('changes that did not fit on the disk are committed again', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const [a, b] = [new PartitionWriter('a-0'), new PartitionWriter('b-0')]
  const all = changes([a.append([{}, {}]), a.append([{}], true), b.append([{}, {}, {}])])
  for (const bytesMax of [0, 150, 250, 350, 550]) {
    disk.setFaults({ bytesMax })
    await assert.rejects(files.commit(all), failsWith('disk-full'))
  }
  disk.clearFaults()
  await files.commit(all)
  disk.crash('nothing')
  const later = open(disk)
  await later.commit(restored(a, b))
  assert.deepEqual(offsetsOf(await later.read('a-0', a.segments, 0, 1000)), [0, 1, 2])
  assert.deepEqual(offsetsOf(await later.read('b-0', b.segments, 0, 1000)), [0, 1, 2])
  assert.deepEqual(disk.misuse, [])
})

test('a reader whose segment is removed meanwhile learns that its offset is out of range', async () => {
  const disk = createDisk()
  const a = new PartitionWriter('a-0')
  const earlier = await openNew(disk)
  await earlier.commit(changes([a.append([{}]), a.append([{}], true), a.append([{}], true)]))
  await earlier.close()
  const files = open(disk)
  await files.commit(restored(a))

  disk.hang(new Set(['open']))
  const reading = files.read('a-0', a.segments, 0, 1)
  await files.commit(changes([], { removed: [{ partition: 'a-0', segments: [0] }] }))
  disk.resume()
  await assert.rejects(reading, failsWith('offset-out-of-range'))
  const left = a.segments.slice(1)
  assert.deepEqual(offsetsOf(await files.read('a-0', left, 1, 1)), [1])
  await assert.rejects(files.read('a-0', left, 0, 1), failsWith('offset-out-of-range'))

  await files.commit(changes([], { removed: [{ partition: 'a-0', segments: undefined }] }))
  assert.deepEqual(disk.paths('cached'), [])
})

test('a compaction ends when its partition is deleted, or when all files are restored', async () => {
  const changesOf: ((a: PartitionWriter) => FileChanges)[] = [
    () => changes([], { removed: [{ partition: 'a-0', segments: undefined }] }),
    () => changes([], { removed: [{ partition: 'a-0', segments: [0] }] }),
    (a) => restored(a),
  ]
  for (const changesFor of changesOf) {
    const disk = createDisk()
    const files = await openNew(disk)
    const a = new PartitionWriter('a-0')
    await files.commit(changes([a.append([{}, {}]), a.append([{}], true)]))
    const segment = present(a.segments[0], 'there are two')
    const stored = present(files.closedSegment('a-0', segment), 'it is closed')
    const late = files.rewrite('a-0', segment, stored, async (writer) => {
      const { batches } = await files.readFile('a-0', segment, stored, 0)
      for (const batch of batches) await writer.add(batch)
      await files.commit(changesFor(a))
      const facts = {
        baseOffset: 0,
        endOffset: 2,
        cleanEnd: 2,
        tombstonesEnd: 0,
        tombstones: 0,
        cleanedMs: 0,
      }
      return await writer.finish(facts)
    })
    await assert.rejects(late, failsWith('offset-out-of-range'))
    assert.ok(!disk.paths('cached').some((path) => path.includes('compacting')))
    if (files.closedSegment('a-0', segment)?.restores === stored.restores) continue
    await assert.rejects(files.readFile('a-0', segment, stored, 0), failsWith('offset-out-of-range'))
    const next = files.rewrite('a-0', segment, stored, () => assert.fail('it does not begin'))
    await assert.rejects(next, failsWith('offset-out-of-range'))
    await files.close()
  }
})

test('the number of open files is limited, and close waits for what runs', async () => {
  const disk = createDisk()
  const files = await openNew(disk)
  const writers = Array.from({ length: 500 }, (_, i) => new PartitionWriter(`p-${i}`))
  await files.commit(changes(writers.map((writer) => writer.append([{}]))))
  assert.ok(disk.openFiles <= 201, `${disk.openFiles} open files`)
  const committing = files.commit(changes(writers.map((writer) => writer.append([{}]))))
  const reading = files.read('p-3', writers[3]?.segments ?? [], 0, 1)
  await files.close()
  assert.equal(disk.openFiles, 0)
  await committing
  assert.deepEqual(offsetsOf(await reading), [0])
  await assert.rejects(files.read('p-3', [], 0, 1), failsWith('stopped'))
  await assert.rejects(files.commit(changes([])), failsWith('stopped'))
})

test('the files of all partition groups share their threads', async () => {
  const threads = new PartitionThreads()
  const options = { disk: createDisk().mount(), logger: silentLogger, threads }
  const groups = ['/data/1', '/data/2'].map((path) => new PartitionFiles({ ...options, directory: path }))
  for (const files of groups) await files.commit(restored())
  for (const gate of [threads.writes, threads.reads]) {
    let release = (): void => undefined
    const held = new Promise<void>((resolve) => {
      release = resolve
    })
    const others = [gate.run(() => held), gate.run(() => held)]
    const writer = new PartitionWriter('a-0')
    const append = writer.append([{}])
    let ended = 0
    const work = groups.map(async (files) => {
      if (gate === threads.writes) await files.commit(changes([append]))
      else assert.deepEqual(offsetsOf(await files.read('a-0', writer.segments, 0, 1)), [0])
      ended++
    })
    for (let turns = 0; turns < 100; turns++) await new Promise(setImmediate)
    assert.equal(ended, 0, 'both wait for the others')
    release()
    await Promise.all([...others, ...work])
  }
  for (const files of groups) await files.close()
})
