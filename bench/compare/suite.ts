// How the rows of `npm run bench` are described and measured.
import type { Rounds, Sample } from '../rounds.ts'
import type { Row, Side, Unit } from './report.ts'

export interface Plan {
  readonly commands: { readonly etcd: string; readonly quorate: string }
  /** Of loads that take about a second, of those with Java's tools, and of those that first store much data. */
  readonly rounds: { readonly quick: number; readonly java: number; readonly large: number }
  /** The usual count of requests, or milliseconds of a load, in the size of this run. */
  load(usual: number): number
  /** The usual count of stored keys or records, in the size of this run. */
  data(usual: number): number
}

export interface Servers {
  /** Resolves when they have done what follows a load. */
  settle(): Promise<void>
  stop(): Promise<void>
}

/** Servers that run side by side, while the load moves from one to the next. */
export interface Suite<Running extends Servers = Servers> {
  /** Names the peer and the size of the clusters. */
  readonly heading: string
  start(side: Side): Promise<Running>
  readonly works: readonly Work<Running>[]
}

export interface Work<Running extends Servers> {
  /** For `--rows`. */
  readonly id: string
  readonly rounds: number
  /** Whether a minimal server takes part. */
  readonly hasLimit: boolean
  /** The peer has nothing like it. */
  readonly lacksPeer?: boolean
  readonly shown: readonly Shown[]
  /** Stores the data, and lets compilers and caches settle. */
  warmUp?(servers: Running, side: Side): Promise<unknown>
  measure(servers: Running, side: Side): Promise<Sample>
}

/** A row of the table: which metric of the samples it has, and which of them is its latency. */
export interface Shown {
  readonly work: string
  readonly metric: string
  readonly unit: Unit
  readonly p99Metric?: string
}

export function rateOf(work: string, metric = 'requestsPerSecond'): Shown {
  return { work, metric, unit: '/s', p99Metric: 'p99Ms' }
}

/** For works in which each sample starts its own nodes. */
export function suiteWithoutServers(heading: string, works: readonly Work<Servers>[]): Suite {
  const nothing = async (): Promise<void> => undefined
  return { heading, start: async () => ({ settle: nothing, stop: nothing }), works }
}

/** Yields the rows as they are measured. */
export async function* measureSuite(
  { heading, start, works }: Suite,
  taken: Rounds,
  without: readonly Side[],
): AsyncGenerator<Row> {
  const running = new Map<Side, Servers>()
  const use = async <Result>(side: Side, load: (servers: Servers) => Promise<Result>): Promise<Result> => {
    const servers = running.get(side) ?? (await start(side))
    running.set(side, servers)
    const result = await load(servers)
    await servers.settle()
    return result
  }
  try {
    for (const { id, rounds, hasLimit, lacksPeer, shown, warmUp, measure } of works) {
      const possible: Side[] = lacksPeer ? ['quorate'] : ['peer', 'quorate']
      if (hasLimit) possible.push('limit')
      const sides = possible.filter((side) => !without.includes(side))
      for (const side of sides) await use(side, async (servers) => warmUp?.(servers, side))
      const medians = await taken.measure(id, sides, rounds, (side) =>
        use(side, (each) => measure(each, side)),
      )
      const figuresOf = (metric = ''): Row['values'] =>
        Object.fromEntries([...medians].map(([side, sample]) => [side, sample[metric]]))
      for (const { work, metric, unit, p99Metric } of shown) {
        yield { id, heading, work, unit, values: figuresOf(metric), p99Ms: figuresOf(p99Metric) }
      }
    }
  } finally {
    await Promise.all([...running.values()].map((servers) => servers.stop()))
  }
}
