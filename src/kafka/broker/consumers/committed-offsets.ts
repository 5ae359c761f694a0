import type { Time } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { type PartitionName, slotCount, slotOf } from '../../state/index.ts'
import {
  type Ask,
  type Coordinators,
  firstGroupNumber,
  type GroupAccess,
  type Replica,
  slotsOf,
} from '../partitions/index.ts'

/** Up to where a consumer group or a share group has read a partition. */
export interface Place {
  readonly group: string
  readonly offset: number
  /** A token that changes with each commit. */
  readonly commit: unknown
  /** The age of the commit by the group clock, for a node that has not seen it happen. */
  readonly ageMs: number
}

/** The response of one coordinator. */
interface Committed {
  readonly slots: readonly number[]
  /** The positions of all groups, for each partition in the order of the request. */
  readonly places: readonly (readonly Place[])[]
}

interface Known {
  readonly askedMs: number
  readonly places: readonly Place[]
  /** The coordinator of each slot has responded at least once. */
  readonly isWhole: boolean
}

/** The coordinators are asked again after this time, while somebody needs the offsets. */
const refreshMs = 250
/** `confirm` waits for a refresh if the offsets are older than this. */
const staleMs = 2_000
const askTimeoutMs = 1_000
const partitionsPerCall = 1_000
const partitionsMax = 20_000

/**
 * A cache of the committed offsets, for the leaders of their partitions. While a coordinator does not respond, its last offsets
 * count.
 */
export class CommittedOffsets {
  readonly #time: Pick<Time, 'monotonicMs'>
  readonly #groups: GroupAccess
  readonly #coordinators: Pick<Coordinators, 'numbers'>
  readonly #ask: Ask<readonly PartitionName[], Committed>
  /** The cached offsets by partition, the least recently refreshed first. */
  readonly #known = new Map<PartitionName, Known>()
  #running: Promise<void> = Promise.resolve()
  /** The next round, which begins after the running one. */
  #next: { readonly partitions: Set<PartitionName>; readonly done: Promise<void> } | undefined
  #asking: ReadonlySet<PartitionName> = new Set()

  constructor(
    time: Pick<Time, 'monotonicMs'>,
    groups: GroupAccess,
    coordinators: Pick<Coordinators, 'numbers'>,
  ) {
    this.#time = time
    this.#groups = groups
    this.#coordinators = coordinators
    this.#ask = groups.define('committed', (replica, partitions: readonly PartitionName[]) => ({
      slots: slotsOf(replica),
      places: partitions.map((partition) =>
        Array.from(placesIn(replica, partition), (place) => ({
          ...place,
          commit: `${place.offset} ${replica.log.clockMs - place.ageMs}`,
        })),
      ),
    }))
  }

  /**
   * Returns the cached positions of the groups in a partition, and refreshes them in the background. Call `confirm` first to get
   * all.
   */
  placesIn(partition: PartitionName): Iterable<Place> {
    const only = this.#onlyCoordinator()
    if (only !== undefined) return placesIn(only, partition)
    if (this.#ageMsOf(partition) >= refreshMs && !this.#asking.has(partition)) void this.#refresh(partition)
    return this.#known.get(partition)?.places ?? []
  }

  /** Resolves when `placesIn` has all groups. Error: `no-leader` if a coordinator has never responded. */
  async confirm(partition: PartitionName, ageMsMax: number = staleMs): Promise<void> {
    if (this.#onlyCoordinator() !== undefined) return
    const isWhole = (): boolean => this.#known.get(partition)?.isWhole === true
    if (!isWhole() || this.#ageMsOf(partition) >= ageMsMax) await this.#refresh(partition)
    if (!isWhole()) throw new QuorateError('no-leader', 'a coordinator of consumer groups does not respond')
  }

  #onlyCoordinator(): Replica | undefined {
    const first = this.#groups.readable(firstGroupNumber)
    return first?.log.coordinator.slots === undefined ? first : undefined
  }

  #ageMsOf(partition: PartitionName): number {
    return this.#time.monotonicMs() - (this.#known.get(partition)?.askedMs ?? -Infinity)
  }

  #refresh(partition: PartitionName): Promise<void> {
    if (this.#next === undefined) {
      const partitions = new Set<PartitionName>()
      this.#running = this.#running.then(async () => {
        this.#next = undefined
        this.#asking = partitions
        const all = [...partitions]
        for (let i = 0; i < all.length; i += partitionsPerCall)
          await this.#read(all.slice(i, i + partitionsPerCall))
        this.#asking = new Set()
      })
      this.#next = { partitions, done: this.#running }
    }
    this.#next.partitions.add(partition)
    return this.#next.done
  }

  async #read(partitions: readonly PartitionName[]): Promise<void> {
    const asked = this.#coordinators.numbers.map((number) =>
      this.#ask(number, partitions, askTimeoutMs).catch((error: unknown): Committed => {
        if (!isQuorateError(error)) throw error
        return { slots: [], places: [] }
      }),
    )
    const responses = await Promise.all(asked)
    const slots = new Set(responses.flatMap((response) => response.slots))
    const askedMs = this.#time.monotonicMs()
    for (const [i, partition] of partitions.entries()) {
      const before = this.#known.get(partition)
      const kept = before?.places.filter(({ group }) => !slots.has(slotOf(group))) ?? []
      const places = [...kept, ...responses.flatMap((response) => response.places[i] ?? [])]
      this.#known.delete(partition)
      this.#known.set(partition, {
        askedMs,
        places,
        isWhole: before?.isWhole === true || slots.size === slotCount,
      })
    }
    for (const oldest of this.#known.keys()) {
      if (this.#known.size <= partitionsMax) return
      this.#known.delete(oldest)
    }
  }
}

function* placesIn({ log }: Replica, partition: PartitionName): Generator<Place, void, void> {
  for (const commit of log.consumerGroups.offsetsIn(partition)) {
    const { group, offset, committedMs } = commit
    yield { group, offset, commit, ageMs: log.clockMs - committedMs }
  }
}
