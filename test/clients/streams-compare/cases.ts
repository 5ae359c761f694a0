// Random stream programs with their input. `ours.ts` and `Theirs.java` each build the same program from a case.
import { SeededRandom } from '../../../src/base/util/index.ts'

/** The default of a source, and the grace period of Kafka Streams. */
const delayMs = 5_000
export const startMs = 1_700_000_000_000

export type JoinKind = 'inner' | 'left' | 'outer'

/** Values are whole numbers. A lookup reads the table `t`, and a join the stream `b`. */
export type Step =
  | readonly [name: 'filter' | 'rekey', modulus: number]
  | readonly [name: 'lookup', kind: Exclude<JoinKind, 'outer'>]
  | readonly [name: 'join', kind: JoinKind, withinMs: number]

/** The last two read the table `u`. */
export type Ending =
  | readonly [name: 'records' | 'count' | 'sum']
  | readonly [name: 'window', sizeMs: number, stepMs: number]
  | readonly [name: 'session', gapMs: number]
  | readonly [name: 'table-join' | 'table-group', kind: JoinKind]

export interface InputRecord {
  readonly topic: string
  readonly partition: number | undefined
  readonly key: string | undefined
  /** Undefined: a tombstone. */
  readonly value: number | undefined
  readonly timeMs: number
  /** The wall clock moves by this before the record. */
  readonly pauseMs: number
}

export interface Case {
  readonly seed: number
  readonly partitions: number
  /** They lead from the stream `a` to the ending. */
  readonly steps: readonly Step[]
  readonly ending: Ending
  /** Some records are further out of order than `delayMs`. */
  readonly hasLate: boolean
  readonly records: readonly InputRecord[]
}

type Shape = Pick<Case, 'partitions' | 'steps' | 'ending'> & { readonly lateMsMax: number }

export function caseOf(seed: number): Case {
  const random = new SeededRandom(seed)
  const shape = random.chance(0.3) ? shapeWithLateRecords(random) : anyShape(random)
  const { partitions, steps, ending, lateMsMax } = shape
  return { seed, partitions, steps, ending, hasLate: lateMsMax > 0, records: recordsOf(shape, random) }
}

const joinKindOf = (random: SeededRandom): JoinKind => random.pick(['inner', 'left', 'outer'] as const)
const sessionOf = (random: SeededRandom): Ending => ['session', random.pick([1_000, 4_000, 15_000])]

function windowOf(random: SeededRandom): Ending {
  const stepMs = random.pick([1_000, 3_000, 10_000])
  return ['window', random.pick([stepMs, 2.5 * stepMs, 6 * stepMs]), stepMs]
}

/**
 * An outer join of Kafka Streams ignores its grace period for a record that is further out of order than the join's distance. It
 * emits that as unmatched at once, and then also its pairs. So here such joins have a greater distance, and follow no lookup.
 */
function joinOf(before: readonly Step[], random: SeededRandom): Step {
  const kind = before.some(([name]) => name === 'lookup') ? 'inner' : joinKindOf(random)
  return ['join', kind, random.pick(kind === 'inner' ? [0, 1_000, 8_000] : [delayMs, 8_000])]
}

function anyShape(random: SeededRandom): Shape {
  const names = (['filter', 'rekey', 'lookup', 'join'] as const)
    .filter(() => random.chance(0.5))
    .map((name) => ({ name, rank: random.unit() }))
    .sort((a, b) => a.rank - b.rank)
  const steps: Step[] = []
  for (const { name } of names) {
    if (name === 'join') steps.push(joinOf(steps, random))
    else if (name === 'lookup') steps.push([name, random.pick(['inner', 'left'] as const)])
    else steps.push([name, random.between(2, 6)])
  }
  const endings: Ending[] = [
    ['records'],
    ['records'],
    [random.pick(['count', 'sum'] as const)],
    windowOf(random),
    windowOf(random),
    sessionOf(random),
    [random.pick(['table-join', 'table-group'] as const), joinKindOf(random)],
  ]
  return { partitions: random.between(1, 5), steps, ending: random.pick(endings), lateMsMax: 0 }
}

/** The test driver of Kafka Streams has one partition, and its time is that of the records which reach an operator. */
function shapeWithLateRecords(random: SeededRandom): Shape {
  const withinMs = random.pick([4_000, 20_000])
  if (random.chance(0.25))
    return { partitions: 1, steps: [['join', 'inner', withinMs]], ending: ['records'], lateMsMax: withinMs }
  // The store of Kafka Streams forgets a session a millisecond before it closes. With these gaps, no record comes just then.
  const ending: Ending = random.chance(0.6)
    ? windowOf(random)
    : ['session', random.pick([1_250, 4_250, 15_250])]
  return { partitions: 1, steps: [], ending, lateMsMax: 40_000 }
}

/** Times are multiples of half a second, so that many records meet each other and the ends of windows. */
function recordsOf({ partitions, steps, ending, lateMsMax }: Shape, random: SeededRandom): InputRecord[] {
  const hasLookup = steps.some(([name]) => name === 'lookup')
  const topics = [
    'a',
    ...(steps.some(([name]) => name === 'join') ? ['a', 'b', 'b'] : ['a']),
    ...(hasLookup ? ['t'] : []),
    ...(ending[0].startsWith('table') ? ['u'] : []),
  ]
  const upTo = (ms: number): number => 500 * random.between(0, ms / 500 + 1)
  const rowTimes = new Map<string, number>()
  let [nowMs, floorMs] = [startMs, 0]
  return Array.from({ length: random.between(20, 150) }, () => {
    const stepMs = upTo(1_500)
    const outageMs = random.chance(0.04) ? 10_000 + upTo(60_000) : 0
    // A join with a table takes the records before a pause without waiting for older rows.
    if (outageMs > 0 && hasLookup) floorMs = nowMs += 500
    nowMs += stepMs
    const topic = random.pick(topics)
    const isTable = topic === 't' || topic === 'u'
    // A record without a key reaches no operator, so it would move only our time.
    const key = !isTable && lateMsMax === 0 && random.chance(0.07) ? undefined : `k${random.between(0, 4)}`
    // The buffers and stores of Kafka Streams end a millisecond before our delay does, so no record is exactly that far behind.
    const behindMs = upTo(delayMs - 500 + (random.chance(0.2) ? lateMsMax : 0))
    // The time of a key in a table does not go back, because a versioned store would then keep the earlier record.
    const timeMs = Math.max(nowMs - behindMs, floorMs, rowTimes.get(topic + key) ?? 0)
    if (isTable) rowTimes.set(topic + key, timeMs)
    return {
      topic,
      partition: isTable ? undefined : random.between(0, partitions),
      key,
      value: isTable && random.chance(0.2) ? undefined : random.between(1, 1_000),
      timeMs,
      pauseMs: stepMs + outageMs,
    }
  })
}
