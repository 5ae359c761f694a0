import type { Time, Timer } from '../../base/io/index.ts'
import { type NodeId, noNode } from '../../base/util/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import { eventsBetween, type SentinelFacts, type SentinelView, viewOf } from '../../redis/sentinel/index.ts'
import type { Sentinel } from '../../redis/server/index.ts'
import type { Endpoint } from '../../redis/slots/index.ts'
import type { ConsistentRedis, Endpoints } from '../../redis-raft/service/index.ts'

interface MasterWatchOptions {
  readonly name: string
  readonly consistent: Pick<ConsistentRedis, 'routes' | 'exists' | 'firstDatabase'>
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly servers: Endpoints
  readonly sentinels: Endpoints
  readonly time: Time
  isReachable(node: NodeId): boolean
  /** Whether the clients of this Sentinel can use the address. */
  isUsable(endpoint: Endpoint): boolean
  publish(channel: string, text: string): void
}

const tickMs = 100
const ticksPerAsking = 5
/** For this many ticks after the start, it asks the others for their addresses. By then, gossip has brought them all. */
const startTicks = 100

/** Follows the leader of the consistent databases, and announces each change. */
export class MasterWatch implements Sentinel {
  view: SentinelView
  readonly #options: MasterWatchOptions
  readonly #listener = { termBegan: (): void => this.#refresh() }
  /** For the requests that wait for an election. */
  #elected: PromiseWithResolvers<SentinelView> | undefined
  #ticker: Timer | undefined
  #ticks = 0

  constructor(options: MasterWatchOptions) {
    this.#options = options
    this.view = viewOf(this.#facts(), undefined)
  }

  start(): void {
    this.#options.consistent.routes.listeners.add(this.#listener)
    this.#tick()
  }

  stop(): void {
    this.#options.consistent.routes.listeners.delete(this.#listener)
    this.#ticker?.cancel()
    this.#elected?.resolve(this.view)
  }

  settled(): SentinelView | Promise<SentinelView> {
    this.#refresh()
    if (this.view.state !== 'electing') return this.view
    this.#elected ??= Promise.withResolvers()
    return this.#elected.promise
  }

  #tick(): void {
    const { consistent, servers, sentinels, time } = this.#options
    this.#ticker = time.startTimer(tickMs, () => this.#tick())
    this.#refresh()
    if (this.#ticks++ % ticksPerAsking !== 0) return
    const { leader } = consistent.routes.location
    const isStarting = this.#ticks < startTicks
    if (isStarting || (leader !== noNode && !servers.all.has(leader))) void servers.askOthers()
    if (isStarting) void sentinels.askOthers()
  }

  #refresh(): void {
    const before = this.view
    this.view = viewOf(this.#facts(), before)
    for (const [channel, text] of eventsBetween(before, this.view)) this.#options.publish(channel, text)
    if (this.view.state === 'electing') return
    this.#elected?.resolve(this.view)
    this.#elected = undefined
  }

  #facts(): SentinelFacts {
    const { name, consistent, directory, servers, sentinels, time, isReachable, isUsable } = this.#options
    const { self, number, location } = consistent.routes
    const { leader, term } = location
    const isLed = leader !== noNode && isReachable(leader)
    // Reachability is read anew: the cached health could call a new leader down, and send clients to another node.
    const usable = ({ all }: Endpoints): readonly Endpoint[] =>
      [...all.values()].filter(isUsable).map((node) => ({ ...node, isUp: isReachable(node.id) }))
    return {
      name,
      self,
      leader: isLed ? leader : consistent.exists ? 'lost' : 'unused',
      term,
      voters: directory.locate(number).voters,
      isAlwaysWritable: consistent.firstDatabase > 0,
      servers: usable(servers),
      sentinels: usable(sentinels),
      nowMs: time.monotonicMs(),
    }
  }
}
