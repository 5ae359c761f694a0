import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import {
  type CatalogChange,
  type CatalogEntry,
  type CatalogReads,
  idsOf,
  objectOf,
} from '../catalog/index.ts'
import type { Placement } from './contract.ts'

/** While this entry exists, placement is active. */
export const settingsName = 'placement'
const prefix = 'replicas/'

/** The entries `replicas/N` as values. Format: docs/internals/formats/catalog.md. */
export class PlacementTable {
  readonly #catalog: CatalogReads
  readonly #decoded = new WeakMap<CatalogEntry, Placement>()

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog
  }

  /** The planner places all groups. */
  get isActive(): boolean {
    return this.#catalog.get(settingsName) !== undefined
  }

  /** Undefined: the group follows the members of group 0, or this node has not heard of it. */
  get(number: number): Placement | undefined {
    const entry = this.#catalog.get(prefix + number)
    return entry && this.#placementOf(entry)
  }

  all(): readonly Placement[] {
    return this.#catalog.entries(prefix).map((entry) => this.#placementOf(entry))
  }

  /** For a change of the entry. 0: there is none. */
  versionOf(number: number): number {
    return this.#catalog.get(prefix + number)?.version ?? 0
  }

  /** `listener` must not throw or take long. Returns a function that ends the calls. */
  onChange(listener: () => void): () => void {
    return this.#catalog.onChange((names) => {
      if (names === undefined || [...names].some((name) => name === settingsName || name.startsWith(prefix)))
        listener()
    })
  }

  #placementOf(entry: CatalogEntry): Placement {
    const placement = this.#decoded.get(entry) ?? decodePlacement(entry)
    this.#decoded.set(entry, placement)
    return placement
  }
}

/** Whether the node should have a replica of the group. */
export function isHolder({ voters, former }: Placement, id: NodeId): boolean {
  return voters.includes(id) || former?.includes(id) === true
}

/** Fields that a later release has added stay as they are. */
export function placementChange({ number, ...placement }: Placement, expected: number): CatalogChange {
  const text = JSON.stringify(placement, (_, value) => (typeof value === 'bigint' ? formatId(value) : value))
  return { name: prefix + number, value: utf8Encode(text), expected }
}

function decodePlacement({ name, value }: CatalogEntry): Placement {
  const json = objectOf(value)
  return {
    ...json,
    number: Number(name.slice(prefix.length)),
    role: json.role === 'redis' ? 'redis' : 'kafka',
    epoch: Number(json.epoch ?? 1),
    voters: idsOf(json.voters),
    former: json.former === undefined ? undefined : idsOf(json.former),
    leader: idsOf([json.leader])[0],
  }
}
