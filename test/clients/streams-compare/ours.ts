// Runs a case on the test driver of quorate/streams, with default options.
import {
  type Grouped,
  type Program,
  program,
  type Stream,
  type Table,
  testDriver,
} from '../../../src/streams.ts'
import { type Case, type Ending, type Step, startMs } from './cases.ts'

const joinNames = { inner: 'join', left: 'leftJoin', outer: 'outerJoin' } as const
const mix = (left = 3, right = 7): number => (31 * left + right) % 1_000_003

/** Kafka Streams skips a record without a key where this library stops. */
const keyed = (stream: Stream<number>, keepsAll = false): Grouped<number> =>
  stream.filter((_, { key }) => keepsAll || key !== undefined).groupBy()

function after(stream: Stream<number>, step: Step, shop: Program): Stream<number> {
  switch (step[0]) {
    case 'filter':
      return stream.filter((value) => value % step[1] !== 0)
    case 'rekey':
      return stream
        .groupBy((value) => `k${value % step[1]}`)
        .process<never, number>({ order: 'arrival', onRecord: (value, { emit }) => emit(value) })
    case 'lookup':
      return keyed(stream, step[1] === 'left')[joinNames[step[1]]](shop.table<number>('t'), (a, b) =>
        mix(a, b),
      )
    case 'join': {
      const [, kind, withinMs] = step
      const right = keyed(shop.stream<number>('b'), kind === 'outer')
      return keyed(stream, kind !== 'inner')
        .within(withinMs)
        [joinNames[kind]](right, (a, b) => mix(a, b))
    }
  }
}

/** A stream of lines, or a table. */
function resultsOf(stream: Stream<number>, ending: Ending, shop: Program): Stream<string> | Table<number> {
  const sumOf = (value: number): number => value
  switch (ending[0]) {
    case 'records':
      return stream.map((value, { key, timeMs }) => `${key ?? '-'} ${timeMs} ${value}`)
    case 'count':
      return keyed(stream).count()
    case 'sum':
      return keyed(stream).sum(sumOf)
    case 'window':
      return keyed(stream)
        .window({ sizeMs: ending[1], stepMs: ending[2] })
        .sum(sumOf)
        .map(({ key, startMs: ms, endMs, value }) => `${key} ${ms} ${endMs} ${value}`)
    case 'session': {
      // A session of Kafka Streams includes the end of its gap, and ends at its last record.
      const gapMs = ending[1] + 1
      return keyed(stream)
        .session({ gapMs })
        .sum(sumOf)
        .map(({ key, startMs: ms, endMs, value }) => `${key} ${ms} ${endMs - gapMs} ${value}`)
    }
    case 'table-join':
    case 'table-group': {
      const sums = keyed(stream).sum(sumOf)
      const joined = sums[joinNames[ending[1]]](shop.table<number>('u'), (a, b) => mix(a, b))
      return ending[0] === 'table-join' ? joined : joined.groupBy((value) => `k${value % 3}`).sum(sumOf)
    }
  }
}

/** The final results, as sorted lines. */
export async function ourResults(
  { partitions, steps, ending, records }: Case,
  batch: boolean,
): Promise<string[]> {
  const shop = program('shop')
  const source = shop.stream<number>('a')
  const stream = steps.reduce((before, step) => after(before, step, shop), source)
  const results = resultsOf(stream, ending, shop)
  results.to('out')
  const driver = testDriver(shop, { nowMs: startMs, partitions, batch })
  for (const { topic, value, pauseMs, ...options } of records) {
    await driver.advance(pauseMs)
    await driver.publish(topic, value, options)
  }
  await driver.end()
  if ('flatMap' in results) return (await driver.read<string>('out')).map(({ value }) => value).sort()
  const rows = new Map((await driver.read('out')).map(({ key, value }) => [key, value]))
  return [...rows].flatMap(([key, value]) => (value === undefined ? [] : `${key} ${value}`)).sort()
}
