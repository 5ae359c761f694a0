// What tasks make of a source that has gained partitions.
import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type Program, planOf, program } from '../program/index.ts'
import { readRow } from '../task/index.ts'
import { MemoryJob, type Slot } from './memory-job.ts'

const key = utf8Encode('k')

function jobOf(build: (shop: Program) => unknown, isBatch = false): MemoryJob {
  const shop = program('shop')
  build(shop)
  return new MemoryJob(planOf(shop), (topic) => (topic === 'rows' ? 2 : 1), isBatch, 1_000_000)
}

function windowsOf(...topics: string[]): MemoryJob {
  return jobOf((shop) =>
    topics
      .map((topic) => shop.stream(topic, { delayMs: 0 }))
      .reduce((all, stream) => all.merge(stream))
      .groupBy()
      .window({ sizeMs: 100 })
      .count()
      .map(({ startMs, value }) => [startMs, value])
      .to('out'),
  )
}

function publish(job: MemoryJob, topic: string, partition: number, ...times: number[]): void {
  for (const timestamp of times) job.append({ topic, partition, key, value: String(timestamp), timestamp })
}

const valuesOf = (job: MemoryJob, topic: string): string =>
  job
    .recordsOf(topic)
    .map(({ value }) => value && utf8Decode(value))
    .join(' ')

/** Runs all tasks but those of one partition of the sources, and then restores them from their state. */
async function runWithout(job: MemoryJob, slow: number): Promise<void> {
  const isSource = ({ stage }: Slot): boolean => stage.kind === 'source'
  const sources = job.slots.filter((slot) => isSource(slot) && slot.partition !== slow)
  for (const slot of [...sources, ...job.slots.filter((each) => !isSource(each))]) {
    await job.advance(slot)
    while (job.unreadCount(slot) > 0) await job.feed(slot)
    while (await job.advance(slot));
    await job.commit(slot)
    job.crash(slot)
  }
}

async function fallIdle(job: MemoryJob): Promise<void> {
  await job.settle()
  job.nowMs += 20_000
  await job.settle()
}

test('a window waits for the new partitions of each source before their tasks have begun', async () => {
  const job = windowsOf('a', 'b')
  for (const topic of ['a', 'b']) publish(job, topic, 0, 10)
  await job.settle()
  job.grow('b', 3)
  job.grow('a', 2)
  for (const topic of ['a', 'b']) for (const partition of [0, 1]) publish(job, topic, partition, 20, 500)
  publish(job, 'b', 2, 30, 500)
  await runWithout(job, 2)
  await runWithout(job, 2)
  assert.equal(valuesOf(job, 'out'), '')
  await job.settle()
  assert.equal(valuesOf(job, 'out'), '[0,7]')
})

test('records of a new partition for a window that had closed reach the late topic one by one', async () => {
  const job = windowsOf('a')
  publish(job, 'a', 0, 10, 500)
  await job.settle()
  job.grow('a', 2)
  publish(job, 'a', 1, 20, 30)
  await runWithout(job, 0)
  assert.deepEqual([valuesOf(job, 'out'), valuesOf(job, 'shop.late')], ['[0,1]', '20 30'])

  job.nowMs += 700_000
  publish(job, 'a', 1, job.nowMs, job.nowMs)
  await job.settle()
  assert.match(
    valuesOf(job, 'shop.count-1.shuffle'),
    /\np\t1700000\t"k"\t2/,
    'later it combines as the others do',
  )
})

test('a new partition that stays empty holds windows back only until it is idle', async () => {
  const job = windowsOf('a')
  job.grow('a', 2)
  publish(job, 'a', 0, 10, 500)
  await fallIdle(job)
  assert.equal(valuesOf(job, 'out'), '[0,1]')
})

test('a new partition that ends a pause gives the idle ones time to wake', async () => {
  const job = windowsOf('a')
  publish(job, 'a', 0, 10)
  await fallIdle(job)
  job.grow('a', 2)
  publish(job, 'a', 0, 20, 500)
  publish(job, 'a', 1, 500)
  await runWithout(job, 0)
  assert.equal(valuesOf(job, 'out'), '')
})

test('a key of a table with its own times keeps its last record when it moves to another partition', async () => {
  const cases = [
    { from: 1, to: 0, last: '"new"' },
    { from: 1, to: 0, last: undefined },
    { from: 0, to: 2, last: undefined },
  ]
  for (const isJoined of [false, true])
    for (const isBacklog of [false, true])
      for (const { from, to, last } of cases) {
        const job = jobOf((shop) => {
          const rows = shop.table('rows', { time: () => 7, delayMs: 0 })
          if (isJoined) shop.stream('in').groupBy().join(rows, String).to('out')
        })
        job.append({ topic: 'rows', partition: from, key, value: '"old"', timestamp: 100 })
        if (!isBacklog) await fallIdle(job)
        job.grow('rows', 3)
        job.append({ topic: 'rows', partition: to, key, value: last, timestamp: 200 })
        await runWithout(job, from)
        await fallIdle(job)
        const { store } = job.slots.find(({ stage }) => stage.name === 'rows') ?? assert.fail()
        assert.equal(readRow(store, 'k'), last, JSON.stringify({ isJoined, isBacklog, from, to }))
      }
})

test('such a table forgets a tombstone when the watermark has passed its timestamp', async () => {
  const job = jobOf((shop) => shop.table<number>('rows', { time: (ms) => ms, aheadMsMax: Infinity }))
  const { store } = job.slots.at(-1) ?? assert.fail()
  job.grow('rows', 3)
  job.append({ topic: 'rows', partition: 2, key: utf8Encode('gone'), value: undefined, timestamp: 200 })
  await job.settle()
  assert.notEqual(store.get(utf8Encode('rgone')), undefined)
  for (const partition of [0, 1, 2]) publish(job, 'rows', partition, 4_000_000)
  await job.settle()
  assert.equal(store.get(utf8Encode('rgone')), undefined)
})

for (const isBatch of [false, true])
  for (const last of ['"new"', undefined])
    test(`${last ? 'a tie' : 'a tombstone'} of a key that moved before a ${isBatch ? 'batch job' : 'stream'} began`, async () => {
      for (const isJoined of [false, true])
        for (const timeMs of [7, 5_000])
          for (const from of [0, 1])
            for (const slow of [0, 1]) {
              const job = jobOf((shop) => {
                const rows = shop.table('rows', { time: () => timeMs, delayMs: 0 })
                rows.to('copy')
                if (isJoined) shop.stream('in').groupBy().join(rows, String).to('out')
              }, isBatch)
              await runWithout(job, slow)
              job.append({ topic: 'rows', partition: from, key, value: '"old"', timestamp: 100 })
              job.append({ topic: 'rows', partition: 1 - from, key, value: last, timestamp: 200 })
              await runWithout(job, slow)
              await fallIdle(job)
              if (isBatch) for (const { task } of job.slots) task.end()
              await job.settle()
              const copied = job.recordsOf('copy').at(-1)?.value
              assert.equal(
                copied && utf8Decode(copied),
                last,
                JSON.stringify({ isJoined, timeMs, from, slow }),
              )
            }
    })

test('a table with a fixed time forgets its tombstones when all partitions have been read beyond them', async () => {
  const job = jobOf((shop) => shop.table('rows', { time: () => 0 }))
  const { store } = job.slots.at(-1) ?? assert.fail()
  const storedKeys = () => store.entries.toArray().map((entry) => utf8Decode(entry.key))
  for (const partition of [0, 1]) publish(job, 'rows', partition, 100)
  await fallIdle(job)
  job.append({ topic: 'rows', partition: 1, key, value: '"old"', timestamp: job.nowMs - 1 })
  job.append({ topic: 'rows', partition: 0, key, value: undefined })
  job.nowMs += 3_600_000
  await runWithout(job, 1)
  assert.ok(storedKeys().includes('rk'))
  await fallIdle(job)
  assert.deepEqual(storedKeys(), ['f', 'f6b08', 'p'])
})

test('an older row from another partition does not bring a key back after its tombstone has expired', async () => {
  for (const isJoined of [false, true]) {
    const job = jobOf((shop) => {
      const rows = shop.table('rows', { time: () => 0 })
      if (isJoined) shop.stream('in').groupBy().join(rows, String).to('out')
    })
    const table = job.slots.find(({ stage }) => stage.name === 'rows') ?? assert.fail()
    const expire = async (deleted: string, timestamp: number): Promise<void> => {
      job.append({ topic: 'rows', partition: 0, key: utf8Encode(deleted), value: undefined, timestamp })
      await job.settle()
      job.nowMs += 7_200_000
      await fallIdle(job)
      assert.equal(table.store.get(utf8Encode(`r${deleted}`)), undefined)
      job.crash(table)
    }
    const rowAfter = async (timestamp: number): Promise<unknown[]> => {
      publish(job, 'rows', 1, timestamp)
      await fallIdle(job)
      return [readRow(table.store, 'k'), table.task.counts.late]
    }
    await expire('k', 200)
    assert.deepEqual(await rowAfter(100), [undefined, 0])
    assert.deepEqual(await rowAfter(300), ['300', 0])

    await expire('k', 400)
    // This key has the same slot.
    await expire('k15342', 500)
    assert.deepEqual(await rowAfter(350), ['350', 1], 'a row that may bring its key back counts as late')
  }
})
