import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../base/util/index.ts'
import { type Grouped, type Program, planOf, program, type Stream } from '../program/index.ts'
import { type TestDriver, testDriver } from './driver.ts'
import { MemoryJob } from './memory-job.ts'

const nowMs = 1_800_000_000_000
const deadLetters = { onError: 'dead-letter' } as const

async function valuesOf(driver: TestDriver, topic: string): Promise<unknown[]> {
  return (await driver.read(topic)).map(({ value }) => value)
}

async function rowsOf(driver: TestDriver, topic: string): Promise<string[]> {
  return (await driver.read(topic)).map(({ key, value }) => `${key} ${JSON.stringify(value)}`)
}

async function reasonsOf(driver: TestDriver): Promise<unknown[]> {
  return (await driver.read('shop.dead', { format: 'bytes' })).map(({ headers }) => headers['stream.error'])
}

/** Counts by key in windows of a minute. */
function counting(options?: typeof deadLetters, partitions = 1, closeByClock = false): TestDriver {
  const shop = program('shop', options)
  shop
    .stream('in', { delayMs: 1_000, closeByClock })
    .groupBy()
    .window({ sizeMs: 60_000 })
    .count()
    .map(({ startMs, value }) => [startMs, value])
    .to('out')
  return testDriver(shop, { nowMs, partitions })
}

test('reverse dependencies are counted and joined with sizes; a batch job emits only final rows', async () => {
  for (const batch of [false, true]) {
    const debian = program('debian')
    const packages = debian.stream<{ name: string; size: number; depends: string[] }>('packages')
    const users = packages
      .flatMap(({ depends }) => depends)
      .groupBy((name) => name)
      .count()
    const sizes = packages.groupBy(({ name }) => name).latest()
    const joined = users.join(sizes, (count, { size }) => [count, size]).store()
    joined.to('out')
    const driver = testDriver(debian, { partitions: 3, batch })
    await driver.publish('packages', { name: 'curl', size: 5, depends: ['libc', 'zlib'] })
    await driver.publish('packages', { name: 'libc', size: 9, depends: [] })
    await driver.publish('packages', { name: 'vim', size: 3, depends: ['libc'] })
    await driver.end()
    assert.deepEqual(await rowsOf(driver, 'out'), batch ? ['libc [2,9]'] : ['libc [1,9]', 'libc [2,9]'])
    assert.deepEqual([await driver.get(users, 'zlib'), await driver.get(joined, 'zlib')], [1, undefined])
  }
})

test('branches take the first match, and records keep key, time and headers', async () => {
  const shop = program('shop')
  const { big, even, rest } = shop
    .stream<number>('in')
    .branch({ big: (n) => n > 9, even: async (n) => n % 2 === 0 })
  big
    .map(async (n, { key, headers }) => `${n} ${key} ${headers.from}`)
    .merge(even.map(String))
    .to('out', { format: 'text' })
  rest.flatMap((n) => new Set([n, -n])).to('rest', { key: (n) => n })
  const driver = testDriver(shop)
  for (const n of [10, 2, 3]) await driver.publish('in', n, { key: 'k', timeMs: n, headers: { from: 'ada' } })
  assert.deepEqual(await driver.read('out', { format: 'text' }), [
    { key: 'k', value: '10 k ada', timeMs: 10, headers: { from: 'ada' } },
    { key: 'k', value: '2', timeMs: 2, headers: { from: 'ada' } },
  ])
  assert.deepEqual(await rowsOf(driver, 'rest'), ['3 3', '-3 -3'])
})

test('a tombstone deletes a row from a join, and only a row that existed', async () => {
  const shop = program('shop')
  const [a, b] = [shop.table<number>('a'), shop.table<number>('b').filter((n) => n > 0)]
  a.join(b, (x, y) => x + y).to('inner')
  a.leftJoin(b, (x, y) => x + (y ?? 0)).to('left')
  const driver = testDriver(shop)
  for (const [topic, value] of [
    ['a', 1],
    ['b', 2],
    ['b', -1],
    ['a', undefined],
    ['a', undefined],
  ] as const)
    await driver.publish(topic, value, { key: 'k' })
  assert.deepEqual(await valuesOf(driver, 'inner'), [3, undefined])
  assert.deepEqual(await valuesOf(driver, 'left'), [1, 3, 1, undefined])
})

test('a window closes at its watermark, and later records for it go to the late topic', async () => {
  const driver = counting()
  for (const timeMs of [59_000, 60_999, 0]) await driver.publish('in', timeMs, { key: 'k', timeMs })
  assert.deepEqual(await valuesOf(driver, 'out'), [])
  for (const timeMs of [61_000, 1]) await driver.publish('in', timeMs, { key: 'k', timeMs })
  assert.deepEqual(await driver.read('out'), [{ key: 'k', value: [0, 2], timeMs: 59_999, headers: {} }])
  const headers = { 'stream.stage': 'count-1', 'stream.time': '1' }
  assert.deepEqual(await driver.read('shop.late'), [{ key: 'k', value: 1, timeMs: nowMs, headers }])
})

test('a silent partition holds windows only until it is idle, and closeByClock closes the last window', async () => {
  const driver = counting(undefined, 2, true)
  const publish = (timeMs: number): Promise<void> =>
    driver.publish('in', 0, { key: 'k', partition: 0, timeMs })
  await publish(0)
  await driver.advance(9_000)
  await publish(61_000)
  assert.deepEqual(await valuesOf(driver, 'out'), [])
  await driver.advance(1_000)
  assert.deepEqual(await valuesOf(driver, 'out'), [[0, 1]])
  await driver.advance(58_000)
  assert.deepEqual(await valuesOf(driver, 'out'), [])
  await driver.advance(1_000)
  assert.deepEqual(await valuesOf(driver, 'out'), [[60_000, 1]])
})

test('old data that is loaded into an idle program is not late because one partition gets it first', async () => {
  const driver = counting(undefined, 2)
  await driver.advance(60_000)
  for (const partition of [0, 1])
    for (const timeMs of [0, 200_000]) await driver.publish('in', 0, { key: 'k', partition, timeMs })
  assert.deepEqual(await valuesOf(driver, 'out'), [[0, 2]])
})

test('an idle input with an open window is not left out beyond that window', async () => {
  const shop = program('shop')
  const counts = shop.stream('quiet', { closeByClock: true }).groupBy().window({ sizeMs: 60_000 }).count()
  const busy = shop.stream('busy', { idleMs: Number.POSITIVE_INFINITY })
  const all = counts.merge(busy).groupBy().window({ sizeMs: 60_000 }).count()
  all.map(({ startMs, value }) => [startMs, value]).to('out')
  const driver = testDriver(shop, { nowMs })
  await driver.publish('quiet', 0, { key: 'k', timeMs: 0 })
  await driver.publish('busy', 0, { key: 'k', timeMs: 200_000 })
  for (const durationMs of [10_000, 60_000, 2_000]) await driver.advance(durationMs)
  assert.deepEqual(await valuesOf(driver, 'out'), [[0, 1]])
})

test('more windows than a page of the store close in order, also across a long key or an empty one', async () => {
  const shop = program('shop')
  const keys = ['', ...Array.from({ length: 700 }, (_, i) => String(1_000 + i)), 'ü'.repeat(500)]
  shop
    .stream<string[]>('in')
    .flatMap((all) => [...all])
    .groupBy((key) => key)
    .window({ sizeMs: 10 })
    .count()
    .to('out')
  const driver = testDriver(shop)
  await driver.publish('in', keys.toReversed(), { timeMs: 0 })
  await driver.end()
  assert.deepEqual(
    (await driver.read('out')).map(({ key }) => key),
    keys,
  )
})

test('bad records become dead letters that name the cause, and move no watermark', async () => {
  const driver = counting(deadLetters)
  await driver.publish('in', 0, { key: 'k', timeMs: 0 })
  await driver.publish('in', Uint8Array.of(123), { key: 'k', headers: { from: 'ada' } })
  await driver.publish('in', 0, { key: 'k', timeMs: nowMs + 600_001 })
  await driver.publish('in', 0)
  await driver.publish('in', 0, { key: Uint8Array.of(255) })
  await driver.publish('in', 0, { key: 'k'.repeat(1_001) })
  await driver.publish('in', 0, { key: 'k', timeMs: 1 })
  await driver.end()
  assert.deepEqual(await valuesOf(driver, 'out'), [[0, 2]])
  const [first, ...others] = await driver.read('shop.dead', { format: 'text' })
  const place = 'offset 1 of partition 0 of in'
  const headers = {
    from: 'ada',
    'stream.stage': 'from-in',
    'stream.place': place,
    'stream.error': 'the value is not JSON',
  }
  assert.deepEqual(first, { key: 'k', value: '{', timeMs: nowMs, headers })
  assert.deepEqual(
    others.map((record) => record.headers['stream.error']),
    [
      'its time 1800000600001 is 600001 ms in the future, and aheadMsMax is 600000',
      'the record has no key',
      'the key is not text in UTF-8; group by a function of keyBytes',
      'the key has more than 1000 bytes',
    ],
  )
})

test('by default a program stops before a bad record', async () => {
  const driver = counting()
  const message = 'the program stops at offset 0 of partition 0 of in: the record has no key'
  await assert.rejects(driver.publish('in', 0), { code: 'invalid-argument', message })
  await assert.rejects(driver.publish('in', 0, { key: 'k' }), { message })
})

test('a codec that cannot reach its registry makes no dead letter', async () => {
  const shop = program('shop', deadLetters)
  const answers = [
    new QuorateError('timeout', 'no registry'),
    new QuorateError('invalid-argument', 'no schema'),
  ]
  shop.stream('in', { format: { encode: String, decode: () => Promise.reject(answers.shift()) } }).to('out')
  const other = testDriver(shop)
  await assert.rejects(other.publish('in', 0), { code: 'timeout' })
  await other.advance(0)
  assert.deepEqual(await reasonsOf(other), ['no schema'])
})

test('a store that fails makes no dead letter', async () => {
  const shop = program('shop', deadLetters)
  shop
    .stream('in')
    .groupBy(() => 'k')
    .count()
  const job = new MemoryJob(planOf(shop), () => 1, false, nowMs)
  for (const { store } of job.slots)
    store.get = () => {
      throw new QuorateError('disk-failed', 'no disk')
    }
  job.append({ topic: 'in', value: '0' })
  await assert.rejects(job.settle(), { code: 'disk-failed' })
})

test('a step that throws behind a window fails that result alone', async () => {
  const shop = program('shop', deadLetters)
  const counts = shop.stream('in').groupBy().window({ sizeMs: 10 }).count()
  counts.to('out')
  counts.filter(async ({ key }) => key === 'b' || Promise.reject(new Error('not b')))
  const driver = testDriver(shop, { nowMs })
  for (const key of ['a', 'b']) await driver.publish('in', 0, { key, timeMs: 0 })
  await driver.end()
  assert.deepEqual(await rowsOf(driver, 'out'), ['b {"key":"b","startMs":0,"endMs":10,"value":1}'])
  assert.deepEqual(await rowsOf(driver, 'shop.dead'), ['a {"key":"a","startMs":0,"endMs":10,"value":1}'])
})

test('event times may be numbers, dates and texts with a zone', async () => {
  const shop = program('shop', deadLetters)
  shop.stream<string>('in', { time: (given) => (given === 'date' ? new Date(7) : given) }).to('out')
  const driver = testDriver(shop)
  const good = [
    1.5,
    'date',
    '1970-01-02',
    '1970-01-01T01:00:02+01:00',
    '1970-01-01T00:00:00.003Z',
    '1970-01-01 01:00:04+01',
  ]
  for (const time of [...good, '1970-01-01T00:00:00', '12', -1, null, 1e18]) await driver.publish('in', time)
  assert.deepEqual(
    (await driver.read('out')).map(({ timeMs }) => timeMs),
    [1, 7, 86_400_000, 2_000, 3, 4_000],
  )
  assert.equal((await reasonsOf(driver)).filter((reason) => /^a time must be/.test(String(reason))).length, 5)
})

test('a handler that changes a total and then throws leaves nothing behind', async () => {
  const add = (all: number[], n: number): number[] => {
    all.push(n)
    if (n < 0) throw new Error('negative')
    return all
  }
  for (const merge of [undefined, (a: number[], b: number[]) => [...a, ...b]]) {
    const shop = program('shop', deadLetters)
    const lists = shop
      .stream<number[]>('in')
      .flatMap((all) => [...all])
      .groupBy()
      .aggregate({ initial: () => [], add, merge })
    const driver = testDriver(shop)
    for (const all of [[1], [2, -1], [3]]) await driver.publish('in', all, { key: 'k' })
    // Before the shuffle, the record of the source fails as a whole.
    assert.deepEqual(await driver.get(lists, 'k'), merge ? [1, 3] : [1, 2, 3])
    assert.deepEqual(await reasonsOf(driver), ['negative'])
  }
})

test('state keeps sets, maps, dates, bigints and bytes, and refuses what it would lose', async () => {
  const kept = {
    a: [new Set([1n]), new Map([['s', new Date(5)]])],
    b: Uint8Array.of(0, 255),
    c: [Number.NaN, undefined],
  }
  const loop: unknown[] = []
  loop.push(loop)
  const values = [kept, { f() {} }, /a/, loop, 'x'.repeat(900_000)]
  const shop = program('shop', deadLetters)
  const table = shop
    .stream<number>('in')
    .map((i) => values[i])
    .groupBy()
    .latest()
  const driver = testDriver(shop)
  for (const i of values.keys()) await driver.publish('in', i, { key: 'k' })
  assert.deepEqual(await driver.get(table, 'k'), kept)
  assert.deepEqual(await reasonsOf(driver), [
    'a value of type Function cannot be shuffled or stored',
    'a value of type RegExp cannot be shuffled or stored',
    'a value contains itself, or has more than 200 levels',
    'a value to shuffle or store has more than 900000 bytes',
  ])
})

test('a timer of the clock fires without a watermark, and what it emits is a copy', async () => {
  const shop = program('shop')
  shop
    .stream<number>('in', { idleMs: Number.POSITIVE_INFINITY })
    .groupBy()
    .process<number[], number[]>({
      order: 'arrival',
      onRecord(n, context) {
        context.state = [...(context.state ?? []), n]
        context.setTimer(context.nowMs + 500, { clock: true })
      },
      onTimer({ state = [], emit }) {
        emit(state)
        state.length = 0
      },
    })
    .to('out')
  const driver = testDriver(shop, { nowMs })
  for (const n of [1, 2]) await driver.publish('in', n, { key: 'k' })
  await driver.advance(499)
  assert.deepEqual(await valuesOf(driver, 'out'), [])
  await driver.advance(1)
  assert.deepEqual(await valuesOf(driver, 'out'), [[1, 2]])
})

test('advance stops at each timer of the clock', async () => {
  const shop = program('shop')
  shop
    .stream<number>('in')
    .groupBy()
    .process<number, number>({
      order: 'arrival',
      onRecord(periodMs, context) {
        context.state = periodMs
        context.setTimer(context.nowMs + periodMs, { clock: true })
      },
      onTimer(context) {
        context.emit(context.nowMs - nowMs)
        context.setTimer(context.nowMs + (context.state ?? 0), { clock: true })
      },
    })
    .to('out')
  const driver = testDriver(shop, { nowMs, partitions: 3 })
  for (const periodMs of [1_000, 1_700]) await driver.publish('in', periodMs, { key: `${periodMs}` })
  await driver.advance(4_000)
  assert.deepEqual(await valuesOf(driver, 'out'), [1_000, 1_700, 2_000, 3_000, 3_400, 4_000])
  assert.equal(driver.nowMs, nowMs + 4_000)
})

test('in time order, a timer in the past fires at the time of its cause, although it is cleared', async () => {
  const shop = program('shop')
  shop
    .stream<number>('in')
    .groupBy()
    .process<never, number>({
      onRecord(_, { setTimer, clearTimer }) {
        setTimer(10)
        clearTimer(10)
      },
      onTimer: ({ emit, timeMs }) => emit(timeMs),
    })
    .to('out')
  const driver = testDriver(shop, { nowMs })
  await driver.publish('in', 1, { key: 'k', timeMs: 50 })
  await driver.end()
  assert.deepEqual(await valuesOf(driver, 'out'), [50])
})

test('a timer that repeats for ever stops a batch job with an error', async () => {
  const shop = program('shop')
  const again = ({ timeMs, setTimer }: { timeMs: number; setTimer(timeMs: number): void }): void =>
    setTimer(timeMs + 1)
  shop
    .stream('in')
    .groupBy()
    .process({ onRecord: (_, context) => again(context), onTimer: again })
  const driver = testDriver(shop, { batch: true })
  await driver.publish('in', 0, { key: 'k' })
  await assert.rejects(driver.end(), /the key "k" of process-1: a timer has set the next \d+ times/)
})

test('a mistake in a program is an error that names it', () => {
  const mistakes: [(stream: Stream<number>, shop: Program) => unknown, RegExp][] = [
    [(_, shop) => shop.stream('in'), /reads in already/],
    [(_, shop) => shop.stream('other', { delay: 1 } as object), /no field "delay"; did you mean "delayMs"/],
    [(stream) => stream.groupBy().window({ sizeMs: 10, stepMs: 11 }), /some records would be in no window/],
    [(stream) => stream.groupBy().window({ sizeMs: 1_001, stepMs: 1 }), /more than 1000 windows/],
    [
      (stream) =>
        stream
          .groupBy()
          .within(1)
          .join(stream as unknown as Grouped<number>, Math.max as never),
      /needs a grouped stream, not a stream/,
    ],
    [(stream) => stream.merge(program('other').stream('in')), /of another program/],
    [
      (stream, shop) => [
        stream.groupBy().count({ name: 'n' }),
        stream.groupBy().latest({ name: 'n' }),
        planOf(shop),
      ],
      /two operators have the name n/,
    ],
    [(stream, shop) => [planOf(shop), stream.to('out')], /has been started/],
  ]
  for (const [make, message] of mistakes) {
    const shop = program('shop')
    assert.throws(() => make(shop.stream('in'), shop), { code: 'invalid-argument', message })
  }
})
