import { QuorateError } from '../../../base/util/index.ts'
import type { CatalogEntry } from '../../../cluster/catalog/index.ts'
import { type Append, decodeEventCommand, type PartitionName } from '../../state/index.ts'

/** Entries have the name `outbox/EVENT-GROUP/PLACE-IN-THE-LOG`. The group is the one that had their partitions at the commit. */
export const outboxPrefix = 'outbox/'

/** The part of an entry that belongs to one partition group now. */
export interface Part {
  readonly entry: string
  /** Into how many parts the entry is divided. */
  readonly count: number
  readonly appends: readonly Append[]
}

/** The parts for one partition group by their place in the log of group 0, in that order. */
export type Queue = ReadonlyMap<string, readonly Part[]>

/**
 * Returns the group that has a partition now, or undefined if its topic is deleted: its records are then left out. `named` is the
 * group in the name of the entry.
 */
type Route = (partition: PartitionName, named: number) => number | undefined

/**
 * The entries of the outbox, by the groups that have their partitions. After a split, the caller builds a new instance to keep
 * the order: a group that got a later entry first would never take an earlier one.
 */
export class OutboxQueues {
  readonly #route: Route
  readonly #queues = new Map<number, Map<string, readonly Part[]>>()
  readonly #entries = new Map<string, { readonly groups: readonly number[]; readonly bytes: number }>()
  #bytes = 0

  constructor(entries: readonly CatalogEntry[], route: Route) {
    this.#route = route
    const byPlace = (left: CatalogEntry, right: CatalogEntry): number =>
      placeOf(left.name) < placeOf(right.name) ? -1 : 1
    for (const entry of entries.toSorted(byPlace)) this.add(entry)
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The queues by partition group. None is empty. */
  get all(): ReadonlyMap<number, Queue> {
    return this.#queues
  }

  /** Adds an entry. Entries must be added in the order of the log. */
  add({ name, value }: CatalogEntry): void {
    if (this.#entries.has(name)) return
    const [named, place] = [Number(name.split('/')[1]), placeOf(name)]
    const routed = Map.groupBy(appendsOf(value), ({ partition }) => this.#route(partition, named))
    const parts = [...routed].flatMap(([group, appends]) => (group === undefined ? [] : [{ group, appends }]))
    // An entry whose topics are all deleted gets an empty part, so that some group removes it.
    if (parts.length === 0) parts.push({ group: named, appends: [] })
    for (const { group, appends } of parts) {
      const queue = this.#queues.get(group) ?? new Map<string, readonly Part[]>()
      queue.set(place, [...(queue.get(place) ?? []), { entry: name, count: parts.length, appends }])
      this.#queues.set(group, queue)
    }
    this.#entries.set(name, { groups: parts.map(({ group }) => group), bytes: value.length })
    this.#bytes += value.length
  }

  remove(name: string): void {
    const { groups = [], bytes = 0 } = this.#entries.get(name) ?? {}
    const place = placeOf(name)
    for (const group of groups) {
      const queue = this.#queues.get(group)
      const others = queue?.get(place)?.filter(({ entry }) => entry !== name) ?? []
      if (others.length > 0) queue?.set(place, others)
      else queue?.delete(place)
      if (queue?.size === 0) this.#queues.delete(group)
    }
    this.#entries.delete(name)
    this.#bytes -= bytes
  }
}

export function partitionsOf(parts: readonly Part[]): PartitionName[] {
  return parts.flatMap(({ appends }) => appends.map(({ partition }) => partition))
}

function placeOf(name: string): string {
  return name.slice(name.lastIndexOf('/') + 1)
}

function appendsOf(value: Uint8Array): readonly Append[] {
  const { command } = decodeEventCommand(value)
  if (command.kind === 'append') return command.appends
  throw new QuorateError('data-damaged', `the outbox has a command of the kind ${command.kind}`)
}
