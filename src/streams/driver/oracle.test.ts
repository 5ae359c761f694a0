// Runs programs under random schedules, with commits and crashes at any point, and compares their output with that of plain code
// which knows only the input (ST-1, ST-3).
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { SeededRandom, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type Program, planOf, program, type Stream } from '../program/index.ts'
import { MemoryJob } from './memory-job.ts'

const delayMs = 20
const idleMs = 5_000
const startMs = 1_000_000

interface Event {
  readonly id: number
  readonly key: string
  readonly timeMs: number
  readonly amount: number
  readonly isPoison: boolean
}

/** Undefined `amount`: a tombstone. */
interface Change {
  readonly key: string
  readonly timeMs: number
  readonly amount: number | undefined
}

/** The partitions of three topics. */
interface Input {
  readonly left: Event[][]
  readonly right: Event[][]
  readonly prices: Change[][]
}

type Output = Record<string, unknown[]>

interface Case {
  /** Streams go to the topics `out` and `late`, a table to `table`. */
  build(left: Stream<Event>, shop: Program): void
  expect(input: Input): Output
  readonly isBatchOnly?: boolean
}

const source = { time: (event: Event) => event.timeMs, delayMs, idleMs }
const byKey = (event: Event): string => event.key
const sumOf = (events: readonly Event[]): number => events.reduce((sum, { amount }) => sum + amount, 0)
const idsOf = (events: readonly Event[]): number[] => events.map(({ id }) => id)
const rightOf = (shop: Program): Stream<Event> => shop.stream<Event>('right', source).filter(healthy)
const lateTo = ({ late }: { late(): Stream<Event> }): void =>
  late()
    .map(({ id }) => id)
    .to('late')

function healthy(event: Event): true {
  if (event.isPoison) throw new Error('poison')
  return true
}

/** The good events in the order of time, each with the watermark that its partition had before it. */
function read(...topics: Event[][][]): (Event & { watermarkMs: number })[] {
  const events = topics.flat().flatMap((partition) => {
    const good = partition.filter(({ isPoison }) => !isPoison)
    return good.map((event, i) => ({
      ...event,
      watermarkMs: Math.max(...good.slice(0, i).map(({ timeMs }) => timeMs)) - delayMs,
    }))
  })
  return events.sort((a, b) => a.timeMs - b.timeMs)
}

function onTime(...topics: Event[][][]): { events: Event[]; late: number[] } {
  const all = read(...topics)
  const events = all.filter(({ timeMs, watermarkMs }) => timeMs >= watermarkMs)
  return { events, late: idsOf(all.filter((event) => !events.includes(event))) }
}

function groups<Item>(items: readonly Item[], keyOf: (item: Item) => string): [string, Item[]][] {
  return [...Map.groupBy(items, keyOf)]
}

function windowsOf(all: ReturnType<typeof read>, sizeMs: number, stepMs: number, offsetMs = 0) {
  const startsOf = ({ timeMs }: Event): number[] =>
    Array.from({ length: sizeMs }, (_, i) => timeMs - i).filter((ms) => (ms - offsetMs) % stepMs === 0)
  const late = all.filter((event) => startsOf(event).some((ms) => ms + sizeMs <= event.watermarkMs))
  const members = all
    .filter((event) => !late.includes(event))
    .flatMap((event) => startsOf(event).map((ms) => ({ ms, event })))
  const out = groups(members, ({ ms, event }) => `${ms} ${event.key}`).map(([, own]) => {
    const { ms, event } = own[0] ?? assert.fail()
    return { key: event.key, startMs: ms, endMs: ms + sizeMs, value: sumOf(own.map((each) => each.event)) }
  })
  return { out, late: idsOf(late) }
}

/** The price of a key at a time. Within a partition the order counts, and between partitions the time. */
function priceAt({ prices }: Input, key: string, timeMs: number): number | undefined {
  const changes = prices.flatMap((partition) =>
    partition.map((change, i) => ({
      ...change,
      timeMs: Math.max(...partition.slice(0, i + 1).map((each) => each.timeMs)),
    })),
  )
  const known = changes.filter((change) => change.key === key && change.timeMs <= timeMs)
  return known.sort((a, b) => a.timeMs - b.timeMs).at(-1)?.amount
}

const cases: Record<string, Case> = {
  'tumbling windows over merged topics': {
    build(left, shop) {
      const sums = left
        .merge(rightOf(shop))
        .groupBy(byKey)
        .window({ sizeMs: 50 })
        .sum(async ({ amount }) => amount)
      sums.to('out')
      lateTo(sums)
    },
    expect: ({ left, right }) => windowsOf(read(left, right), 50, 50),
  },
  'hopping windows with an offset': {
    build(left) {
      const sums = left
        .groupBy(byKey)
        .window({ sizeMs: 50, stepMs: 20, offsetMs: 7 })
        .sum(({ amount }) => amount)
      sums.to('out')
      lateTo(sums)
    },
    expect: ({ left }) => windowsOf(read(left), 50, 20, 7),
  },
  'windows of windows, of which the first are not combined': {
    build(left) {
      left
        .groupBy(byKey)
        .window({ sizeMs: 25 })
        .aggregate({
          initial: () => new Map<number, number>(),
          add: (all, { id, amount }) => all.set(id, amount),
        })
        .groupBy(() => 'all')
        .window({ sizeMs: 100 })
        .sum(({ value }) => [...value.values()].reduce((a, b) => a + b))
        .map(({ startMs, value }) => [startMs, value])
        .to('out')
    },
    expect: ({ left }) => ({
      out: groups(windowsOf(read(left), 25, 25).out, ({ startMs }) => String(startMs - (startMs % 100))).map(
        ([ms, own]) => [Number(ms), own.reduce((sum, { value }) => sum + value, 0)],
      ),
    }),
  },
  sessions: {
    build(left) {
      const sessions = left
        .groupBy(byKey)
        .session({ gapMs: 15 })
        .aggregate({ initial: (): number[] => [], add: (ids, { id }) => [...ids, id] })
      sessions.to('out')
      lateTo(sessions)
    },
    expect({ left }) {
      const { events, late } = onTime(left)
      const out = groups(events, byKey).flatMap(([key, own]) => {
        const sessions: { key: string; startMs: number; endMs: number; value: number[] }[] = []
        for (const { id, timeMs } of own) {
          const last = sessions.at(-1)
          if (last && timeMs < last.endMs)
            Object.assign(last, { endMs: timeMs + 15, value: [...last.value, id] })
          else sessions.push({ key, startMs: timeMs, endMs: timeMs + 15, value: [id] })
        }
        return sessions
      })
      return { out, late }
    },
  },
  'state with a timeout': {
    build(left) {
      const silent = left.groupBy(byKey).process<Event, number>({
        async onRecord(event, context) {
          if (context.state) context.clearTimer(context.state.timeMs + 30)
          context.state = event
          context.setTimer(event.timeMs + 30)
          if (event.amount === 9) throw new Error('nine')
        },
        onTimer(context) {
          context.emit(context.state?.id ?? -1)
          context.state = undefined
        },
      })
      silent.to('out')
      lateTo(silent)
    },
    expect({ left }) {
      const { events, late } = onTime(left)
      const taken = events.filter(({ amount }) => amount !== 9)
      const isLast = (event: Event, i: number): boolean =>
        !taken.slice(i + 1).some(({ key, timeMs }) => key === event.key && timeMs <= event.timeMs + 30)
      return { out: idsOf(taken.filter(isLast)), late }
    },
  },
  'a timer that repeats until the input is over': {
    isBatchOnly: true,
    build(left) {
      left
        .groupBy(byKey)
        .process<true, string>({
          onRecord(_, context) {
            if (!context.state) context.setTimer(context.timeMs + 40)
            context.state = true
          },
          onTimer({ key, timeMs, isInputOver, emit, setTimer }) {
            if (isInputOver) emit(`${key} ${timeMs}`)
            else setTimer(timeMs + 40)
          },
        })
        .to('out')
    },
    expect({ left }) {
      const endMs = read(left).at(-1)?.timeMs ?? 0
      const out = groups(onTime(left).events, byKey).map(([key, [first = assert.fail()]]) => {
        const count = Math.max(1, Math.ceil((endMs - first.timeMs) / 40))
        return `${key} ${first.timeMs + 40 * count}`
      })
      return { out }
    },
  },
  'a stream joined with a table': {
    build(left, shop) {
      const prices = shop.table<number>('prices', { idleMs }).filter((price) => price !== 3)
      const priced = left.groupBy(byKey).leftJoin(prices, ({ id }, price) => `${id} ${price}`)
      priced.to('out')
      lateTo(priced)
    },
    expect(input) {
      const { events, late } = onTime(input.left)
      const prices = events.map(({ key, timeMs }) => priceAt(input, key, timeMs))
      return { out: events.map(({ id }, i) => `${id} ${prices[i] === 3 ? undefined : prices[i]}`), late }
    },
  },
  'a stream joined with a join of a count and a table': {
    build(left, shop) {
      const counts = rightOf(shop).groupBy(byKey).count()
      const totals = counts.join(shop.table<number>('prices', { idleMs }), (count, price) => count * price)
      left
        .groupBy(byKey)
        .join(totals, ({ id }, total) => [id, total])
        .to('out')
    },
    expect(input) {
      const counted = read(input.right)
      const out = onTime(input.left).events.flatMap(({ id, key, timeMs }) => {
        const count = counted.filter(
          (each) => each.key === key && Math.max(each.timeMs, each.watermarkMs) <= timeMs,
        ).length
        const price = priceAt(input, key, timeMs)
        return count === 0 || price === undefined ? [] : [[id, count * price]]
      })
      return { out }
    },
  },
  'a sum joined with a table': {
    build(left, shop) {
      const sums = left.groupBy(byKey).sum(({ amount }) => amount)
      sums.outerJoin(shop.table<number>('prices', { idleMs }), (sum, price) => `${sum} ${price}`).to('table')
    },
    expect(input) {
      const sums = new Map(groups(read(input.left), byKey).map(([key, own]) => [key, sumOf(own)]))
      const rows = keys.map((key) => [
        key,
        `${sums.get(key)} ${priceAt(input, key, Number.POSITIVE_INFINITY)}`,
      ])
      return { table: rows.filter(([, row]) => row !== 'undefined undefined') }
    },
  },
  'a table grouped by its values': {
    build(_, shop) {
      const groups = shop.table<number>('prices', { idleMs }).groupBy(async (price) => price % 3)
      groups
        .count()
        .outerJoin(
          groups.sum((price) => price),
          (count, sum) => [count, sum],
        )
        .to('table')
    },
    expect(input) {
      const prices = keys.flatMap((key) => priceAt(input, key, Number.POSITIVE_INFINITY) ?? [])
      const all = groups(prices, (price) => String(price % 3))
      return { table: all.map(([key, own]) => [key, [own.length, own.reduce((a, b) => a + b)]]) }
    },
  },
  'a stream joined with a grouped table': {
    build(left, shop) {
      const counts = shop
        .table<number>('prices', { idleMs })
        .groupBy((price) => price)
        .count()
      left
        .groupBy(({ amount }) => amount)
        .leftJoin(counts, ({ id }, count) => [id, count ?? 0])
        .to('out')
    },
    expect: (input) => ({
      out: onTime(input.left).events.map(({ id, amount, timeMs }) => [
        id,
        keys.filter((key) => priceAt(input, key, timeMs) === amount).length,
      ]),
    }),
  },
  'windows of the final rows of a table': {
    isBatchOnly: true,
    build(left) {
      const counts = left.groupBy(byKey).count().changes()
      const totals = counts
        .groupBy()
        .process<never, number | undefined>({ order: 'arrival', onRecord: (count, { emit }) => emit(count) })
        .groupBy(() => 'all')
        .window({ sizeMs: 10 })
        .sum((count) => count ?? 0)
      totals.map(({ startMs, value }) => [startMs, value]).to('out')
    },
    expect({ left }) {
      const rows = groups(read(left), byKey).map(([, own]) => own)
      const windows = groups(rows, (own) => String(Math.floor((own.at(-1)?.timeMs ?? 0) / 10) * 10))
      return { out: windows.map(([ms, own]) => [Number(ms), own.flat().length]) }
    },
  },
  'an outer join of two streams': {
    build(left, shop) {
      const pairs = left
        .groupBy(byKey)
        .within(12)
        .outerJoin(rightOf(shop).groupBy(byKey), (a, b) => `${a?.id} ${b?.id}`)
      pairs.to('out')
      lateTo(pairs)
    },
    expect(input) {
      const [left, right] = [onTime(input.left), onTime(input.right)]
      const near = (event: Event, others: Event[]): Event[] =>
        others.filter(({ key, timeMs }) => key === event.key && Math.abs(timeMs - event.timeMs) <= 12)
      const out = [
        ...left.events.flatMap((a) => near(a, right.events).map((b) => `${a.id} ${b.id}`)),
        ...left.events.filter((a) => near(a, right.events).length === 0).map((a) => `${a.id} undefined`),
        ...right.events.filter((b) => near(b, left.events).length === 0).map((b) => `undefined ${b.id}`),
      ]
      return { out, late: [...left.late, ...right.late] }
    },
  },
}

const keys = ['a', 'b', 'ü', '😀', '\uffee', 'tab\tand\nline', '']

/** Keys are in any partition, and some partitions stay empty. */
function inputOf(random: SeededRandom): Input {
  let id = 0
  const topic = <Item>(itemOf: (event: Event) => Item): Item[][] =>
    Array.from({ length: random.between(1, 4) }, () => {
      let nowMs = 1_000 + random.between(0, 100)
      return Array.from({ length: random.chance(0.2) ? 0 : random.between(1, 40) }, () => {
        nowMs += random.between(0, 15)
        const isPoison = random.chance(0.05)
        const timeMs = isPoison ? nowMs + 500 : nowMs - random.between(0, random.chance(0.15) ? 100 : 10)
        return itemOf({ id: id++, key: random.pick(keys), timeMs, amount: random.between(1, 10), isPoison })
      })
    })
  const change = ({ key, timeMs, amount, isPoison }: Event): Change => ({
    key,
    timeMs: isPoison ? timeMs - 500 : timeMs,
    amount: amount > 7 ? undefined : amount,
  })
  return { left: topic((event) => event), right: topic((event) => event), prices: topic(change) }
}

function jobOf(build: Case['build'], input: Input, isBatch: boolean, random: SeededRandom): MemoryJob {
  const shop = program('shop', { onError: 'dead-letter' })
  const left = shop.stream<Event>('left', source)
  build(left, shop)
  // It throws after the record has gone through everything else.
  left.filter(healthy)
  const counts = new Map<string, number>(Object.entries(input).map(([topic, all]) => [topic, all.length]))
  const countOf = (topic: string): number => {
    if (!counts.has(topic)) counts.set(topic, random.between(1, 4))
    return counts.get(topic) ?? 1
  }
  return new MemoryJob(planOf(shop), countOf, isBatch, startMs)
}

/** Publishes the input while tasks read, commit and crash in any order. `stepMsMax` lets the clock run meanwhile. */
async function shake(
  job: MemoryJob,
  input: Input,
  random: SeededRandom,
  isBatch: boolean,
  stepMsMax = 0,
): Promise<void> {
  const queues = Object.entries(input).flatMap(([topic, partitions]: [string, (Event | Change)[][]]) =>
    partitions.map((items, partition) =>
      items.map((item) => {
        const value = JSON.stringify('id' in item ? item : item.amount)
        const key = 'id' in item ? undefined : utf8Encode(item.key)
        return { topic, partition, key, value, timestamp: item.timeMs }
      }),
    ),
  )
  if (isBatch) for (const queue of queues) for (const record of queue.splice(0)) job.append(record)
  for (let steps = random.between(0, 1_500); steps > 0; steps--) {
    const record = random.chance(0.3) ? random.pick(queues).shift() : undefined
    if (record !== undefined) job.append(record)
    job.nowMs += random.between(0, stepMsMax + 1)
    const slot = random.pick(job.slots)
    const choice = random.unit()
    if (choice < 0.4 && job.unreadCount(slot) > 0) await job.feed(slot)
    else if (choice < 0.4 && isBatch) slot.task.end()
    else if (choice < 0.7) await job.advance(slot)
    else if (choice < 0.97) await job.commit(slot)
    else job.crash(slot)
  }
  for (const record of queues.flat()) job.append(record)
  await job.settle()
}

async function finish(job: MemoryJob, isBatch: boolean): Promise<void> {
  if (isBatch) for (const { task } of job.slots) task.end()
  else job.nowMs += idleMs
  await job.settle()
  if (!isBatch) job.nowMs += 2 * 3_600_000
  for (const slot of job.slots) job.crash(slot)
  await job.settle()
  job.nowMs += idleMs
  await job.settle()
}

function outputOf(job: MemoryJob, topic: string, isBatch = false): unknown[] {
  const records = job
    .recordsOf(topic)
    .map(({ key, value }): [unknown, unknown] => [
      key && utf8Decode(key),
      value && JSON.parse(utf8Decode(value) ?? ''),
    ])
  if (topic !== 'table') return records.map(([, value]) => value)
  return isBatch ? records : [...new Map(records)].filter(([, value]) => value !== undefined)
}

const sorted = (values: readonly unknown[]): string[] => values.map((value) => JSON.stringify(value)).sort()

async function compare(name: string, { build, expect, isBatchOnly }: Case, seed: number): Promise<number> {
  const random = new SeededRandom(seed)
  const input = inputOf(random)
  const expected = expect(input)
  for (const isBatch of isBatchOnly ? [true] : [false, true]) {
    const job = jobOf(build, input, isBatch, random)
    await shake(job, input, random, isBatch)
    await finish(job, isBatch)
    const label = `${name}, seed ${seed}, ${isBatch ? 'batch' : 'stream'}`
    for (const [topic, values] of Object.entries(expected))
      assert.deepEqual(sorted(outputOf(job, topic, isBatch)), sorted(values), `${label}: ${topic}`)
    for (const { task, store } of job.slots) {
      assert.equal(task.isFinished, isBatch, label)
      const waiting = store.entries.toArray().filter(({ key }) => /^[ejq]/.test(utf8Decode(key) ?? ''))
      assert.deepEqual(waiting, [], label)
    }
  }
  return Math.min(...Object.values(expected).map((values) => values.length))
}

for (const [name, each] of Object.entries(cases))
  test(`${name}: any schedule gives the result of the oracle, as a stream and as a batch job`, async (t) => {
    if (isLeftOut(t)) return
    let seen = 0
    for (let seed = 1; seed <= Number(process.env.SEEDS ?? 25); seed++)
      seen += await compare(name, each, seed)
    assert.ok(seen > 25, `only ${seen} results`)
  })

test('when partitions fall idle and wake at random, each record is in one window or late', async (t) => {
  if (isLeftOut(t)) return
  let woken = 0
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 25); seed++) {
    const random = new SeededRandom(seed)
    const input = inputOf(random)
    const build: Case['build'] = (left) => {
      const windows = left
        .groupBy(byKey)
        .window({ sizeMs: 50 })
        .aggregate({
          initial: (): number[] => [],
          add: (ids, { id }) => [...ids, id],
          merge: (a, b) => [...a, ...b],
        })
      windows.flatMap(({ value }) => value).to('out')
      windows.map(({ key, startMs }) => `${key} ${startMs}`).to('windows')
      lateTo(windows)
    }
    const job = jobOf(build, input, false, random)
    await shake(job, input, random, false, 400)
    await finish(job, false)
    const [late, windows] = [outputOf(job, 'late'), outputOf(job, 'windows')]
    assert.deepEqual(
      sorted([...outputOf(job, 'out'), ...late]),
      sorted(idsOf(read(input.left))),
      `seed ${seed}`,
    )
    assert.equal(new Set(windows).size, windows.length, `seed ${seed}`)
    woken += late.length - windowsOf(read(input.left), 50, 50).late.length
  }
  assert.ok(woken > 0, 'no record was late because its partition had been idle')
})
