import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import type { WantedVoters } from '../../replication/groups/index.ts'
import {
  type CatalogChange,
  type CatalogEntry,
  type CatalogReads,
  idsOf,
  objectOf,
} from '../catalog/index.ts'
import type { PendingSplit, Placement, SplitOrder } from './contract.ts'

/** While this entry exists, the planner is active. */
export const settingsName = 'placement'
const prefix = 'replicas/'

/**
 * The entries `replicas/N` as values. During a split, the entry of the child reserves its number and is no placement yet. Format:
 * docs/internals/formats/catalog.md.
 */
export class PlacementTable {
  readonly #catalog: CatalogReads
  readonly #decoded = new WeakMap<CatalogEntry, Placement | PendingSplit>()

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog
  }

  /** Whether the planner is active. Until then, every group is placed on all voters. */
  get isActive(): boolean {
    return this.#catalog.get(settingsName) !== undefined
  }

  /** Returns the placement of a group. Undefined if the group waits for its adoption, or this node has not heard of it. */
  get(number: number): Placement | undefined {
    const value = this.#valueOf(this.#catalog.get(prefix + number))
    return value && isPlacement(value) ? value : undefined
  }

  all(): readonly Placement[] {
    return this.#values().filter(isPlacement)
  }

  /** The groups of which one of these nodes should have a replica. */
  groupsOn(...ids: readonly NodeId[]): readonly number[] {
    return this.all().flatMap((placement) =>
      ids.some((id) => isHolder(placement, id)) ? [placement.number] : [],
    )
  }

  pendingSplits(): readonly PendingSplit[] {
    return this.#values().filter((value): value is PendingSplit => !isPlacement(value))
  }

  pendingSplitOf(parent: number): PendingSplit | undefined {
    const child = this.get(parent)?.split?.child
    const value = child === undefined ? undefined : this.#valueOf(this.#catalog.get(prefix + child))
    return value && !isPlacement(value) && value.parent === parent ? value : undefined
  }

  /** The voters that a group should have now. A pending split fixes those of its parent and of its child. */
  wantedVoters(number: number): WantedVoters | undefined {
    return this.pendingSplitOf(number) ?? this.#valueOf(this.#catalog.get(prefix + number))
  }

  /** Whether a placed group or the child of a pending split has this number. */
  isTaken(number: number): boolean {
    return this.versionOf(number) > 0
  }

  /** Returns the version of the group's entry, which a change must expect. 0: there is no entry. */
  versionOf(number: number): number {
    return this.#catalog.get(prefix + number)?.version ?? 0
  }

  /** Adds the `removalFence` if one of the changes gives a node a replica. */
  fenced(changes: readonly CatalogChange[]): readonly CatalogChange[] {
    return changes.some((change) => this.#addsHolder(change))
      ? [...changes, removalFence(this.#catalog)]
      : changes
  }

  /** `listener` must not throw or take long. Returns a function that ends the calls. */
  onChange(listener: () => void): () => void {
    return this.#catalog.onChange((names) => {
      if (names === undefined || [...names].some((name) => name === settingsName || name.startsWith(prefix)))
        listener()
    })
  }

  #addsHolder({ name, value }: CatalogChange): boolean {
    if (!name.startsWith(prefix) || value === undefined) return false
    const after = decode({ name, value })
    if (!isPlacement(after)) return false
    const before = this.get(after.number)
    return before === undefined || after.voters.some((id) => !isHolder(before, id))
  }

  #values(): (Placement | PendingSplit)[] {
    return this.#catalog.entries(prefix).flatMap((entry) => this.#valueOf(entry) ?? [])
  }

  #valueOf(entry: CatalogEntry | undefined): Placement | PendingSplit | undefined {
    if (entry === undefined) return undefined
    const value = this.#decoded.get(entry) ?? decode(entry)
    this.#decoded.set(entry, value)
    return value
  }
}

function isPlacement(value: Placement | PendingSplit): value is Placement {
  return 'role' in value
}

/** Whether the node should have a replica of the group. */
export function isHolder({ voters, former }: Placement, id: NodeId): boolean {
  return voters.includes(id) || former?.includes(id) === true
}

/** Begins a move, or changes a running one. Every node that may have a replica stays in the entry until the move has ended. */
export function movedTo(placement: Placement, voters: readonly NodeId[], reason: string): Placement {
  const { former, epoch, leader } = placement
  const dropped = placement.voters.filter((id) => former === undefined || !voters.includes(id))
  return {
    ...placement,
    epoch: epoch + 1,
    voters,
    former: [...new Set([...(former ?? []), ...dropped])],
    leader: leader !== undefined && voters.includes(leader) ? leader : undefined,
    reason,
  }
}

/** Returns the catalog change that stores a placement. Fields that a later release has added stay as they are. */
export function placementChange({ number, ...placement }: Placement, expected: number): CatalogChange {
  return { name: prefix + number, value: encode(placement), expected }
}

/**
 * Returns a change that rewrites the settings as they are, as a fence: of the commits that are planned on one state of the
 * catalog and include it, only the first succeeds. The removal of a node includes it, and so must each commit that gives a node a
 * replica.
 */
export function removalFence(catalog: CatalogReads): CatalogChange {
  const entry = catalog.get(settingsName)
  return { name: settingsName, value: entry?.value, expected: entry?.version ?? 0 }
}

export function reservationChange({ child, ...split }: PendingSplit): CatalogChange {
  return { name: prefix + child, value: encode({ ...split, isReserved: true }), expected: 0 }
}

function encode(json: object): Uint8Array {
  return utf8Encode(JSON.stringify(json, (_, value) => (typeof value === 'bigint' ? formatId(value) : value)))
}

function decode({ name, value }: Pick<CatalogEntry, 'name' | 'value'>): Placement | PendingSplit {
  const json = objectOf(value)
  const number = Number(name.slice(prefix.length))
  if (json.isReserved === true) {
    const { parent, part, epoch, voters } = json
    return { child: number, parent: Number(parent), part, epoch: Number(epoch), voters: idsOf(voters) }
  }
  const split = json.split as SplitOrder | undefined
  return {
    ...json,
    number,
    ...(split?.voters !== undefined && { split: { ...split, voters: idsOf(split.voters) } }),
    role: json.role === 'redis' ? 'redis' : 'kafka',
    epoch: Number(json.epoch ?? 1),
    voters: idsOf(json.voters),
    former: json.former === undefined ? undefined : idsOf(json.former),
    leader: idsOf([json.leader])[0],
  }
}
