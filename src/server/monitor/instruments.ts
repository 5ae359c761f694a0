import type { Address, Connection, Logger, Network, Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import type { NodePlatform } from '../wiring/index.ts'
import { doublingBounds, type Family, histogramSamples, type Labels } from './metric-text.ts'

/** etcd's bucket bounds in seconds: 1 ms to 8 s for the disk, 0.1 ms to 3 s for round trips. */
const diskBuckets = { first: 0.001, count: 14 }
const roundTripBuckets = { first: 0.0001, count: 16 }

/** The log events by which a start, a read or the scrub reports a damaged file. */
const damageEvents = new Set([
  'identity-damaged',
  'log-damaged',
  'scrub-failed',
  'segment-damaged',
  'snapshot-damaged',
  'state-damaged',
  'store-damaged',
  'store-differs',
])

/** A histogram with `count` buckets. The first upper bound is `first`, and each further bound is twice the previous one. */
export class Histogram {
  readonly #bounds: readonly number[]
  /** Values per bucket, not cumulative. The last count is for values above all bounds. */
  readonly #counts: number[]
  #sum = 0

  constructor({ first, count }: { readonly first: number; readonly count: number }) {
    this.#bounds = doublingBounds(first, count)
    this.#counts = this.#bounds.map(() => 0).concat(0)
  }

  observe(value: number): void {
    let at = 0
    while (at < this.#bounds.length && value > (this.#bounds[at] as number)) at++
    this.#counts[at] = (this.#counts[at] as number) + 1
    this.#sum += value
  }

  samples(labels: Labels = {}): Family['samples'] {
    return histogramSamples({ bounds: this.#bounds, counts: this.#counts, sum: this.#sum }, labels)
  }
}

/** Counters and histograms of the server's I/O since its start. `instrumented` updates them. */
export class Instruments {
  readonly storeCommitSeconds: Histogram = new Histogram(diskBuckets)
  leaderChanges = 0
  /** How often damage was logged. One file can be reported several times. */
  damageReports = 0
  peerReceivedBytes = 0
  peerSentBytes = 0
  /** Failed connection attempts to other members, by "host:port". */
  readonly failedDials: Map<string, number> = new Map()
  /** Round-trip times to each leader so far. They include the time in the queues of both members. */
  readonly roundTripSeconds: Map<NodeId, Histogram> = new Map()

  roundTrip(to: NodeId, seconds: number): void {
    const histogram = this.roundTripSeconds.get(to) ?? new Histogram(roundTripBuckets)
    this.roundTripSeconds.set(to, histogram)
    histogram.observe(seconds)
  }
}

type CountedIo = Pick<NodePlatform, 'network' | 'time' | 'logger' | 'openBackend'>

/** Wraps the I/O interfaces of `environment` so that every use updates `counts`. */
export function instrumented<Io extends CountedIo>(environment: Io, counts: Instruments): Io {
  const { time, openBackend } = environment
  return {
    ...environment,
    network: countedNetwork(environment.network, counts),
    logger: countingLogger(environment.logger, counts),
    openBackend: async (directory: string, wasClosedCleanly: boolean) =>
      timeCommits(await openBackend(directory, wasClosedCleanly), time, counts),
  }
}

export function addressText({ host, port }: Address): string {
  return `${host}:${port}`
}

function timeCommits(backend: StoreBackend, time: Time, { storeCommitSeconds }: Instruments): StoreBackend {
  const commit = backend.commit.bind(backend)
  backend.commit = async (batch) => {
    const startedMs = time.monotonicMs()
    await commit(batch)
    storeCommitSeconds.observe((time.monotonicMs() - startedMs) / 1_000)
  }
  return backend
}

/** Counts traffic between members. Servers for clients get a network that is not counted. */
function countedNetwork(network: Network, counts: Instruments): Network {
  return {
    listen: (address, onConnection) =>
      network.listen(address, (connection) => onConnection(countedConnection(connection, counts))),
    connect: async (address, timeoutMs) => {
      try {
        return countedConnection(await network.connect(address, timeoutMs), counts)
      } catch (error) {
        const peer = addressText(address)
        counts.failedDials.set(peer, (counts.failedDials.get(peer) ?? 0) + 1)
        throw error
      }
    },
  }
}

function countedConnection(connection: Connection, counts: Instruments): Connection {
  const write = connection.write.bind(connection)
  connection.write = (bytes, unused) => {
    counts.peerSentBytes += bytes.length
    return write(bytes, unused)
  }
  const setHandlers = connection.setHandlers.bind(connection)
  connection.setHandlers = (handlers) =>
    setHandlers({
      onData: (bytes) => {
        counts.peerReceivedBytes += bytes.length
        handlers.onData(bytes)
      },
      onDrain: () => handlers.onDrain(),
      onClose: (reason) => handlers.onClose(reason),
    })
  return connection
}

/**
 * Counts what is reported only in log lines: the leader changes of group 0, and damage. A repair often ends within a second, or
 * before the node is open, and leaves no state that a scrape could see.
 */
function countingLogger(logger: Logger, counts: Instruments): Logger {
  let last: unknown
  return {
    log(level, event, fields) {
      if (event === 'role' && fields?.group === undefined) {
        const leader = fields?.leader
        if (leader !== 'none' && leader !== last) counts.leaderChanges++
        last = leader
      }
      if (damageEvents.has(event)) counts.damageReports++
      logger.log(level, event, fields)
    },
  }
}
