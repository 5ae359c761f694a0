import { type NodeId, QuorateError } from '../../base/util/index.ts'
import type { JoinRequest, MemberIds, QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import type { GossipMember } from '../liveness/index.ts'
import { type CoreMembers, coreMembersName, decodeCoreMembers } from './core-members.ts'
import {
  type DataMember,
  type DataMemberList,
  dataMembersName,
  decodeDataMembers,
  encodeDataMembers,
  withDataMember,
  withExpected,
  withoutDataMember,
} from './data-members.ts'

const changeTimeoutMs = 5_000
/** The core of a data member before its first copy of the catalog. */
const unknownCore: CoreMembers = { ids: [], removed: [] }

/** A data member knows only the ids and peer URLs of the core, and lists all core nodes as voters. */
export interface ClusterNode {
  readonly id: NodeId
  /** Empty until the node has started for the first time. */
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Empty for a data member. */
  readonly clientUrls: readonly string[]
  readonly role: 'voter' | 'learner' | 'data'
  /** Empty if the node has none, or gossip has not delivered it yet. */
  readonly zone: string
}

interface NodeTableOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'memberIds' | 'peers'>
  /** On a data member, the local copy. */
  readonly catalog: Catalog
  readonly gossip: Pick<GossipMember, 'report'>
  readonly isDataMember: boolean
}

/** Derived from `core` and `entry`, and valid until one of them is replaced. */
interface Derived {
  readonly core: CoreMembers
  readonly entry: CatalogEntry | undefined
  readonly dataMembers: readonly DataMember[]
  readonly ids: MemberIds
}

/** All nodes of the cluster. The table also tells the peer connections which nodes to reach and which to refuse. */
export class NodeTable {
  /** Resolves when a node may be added. Its errors are QuorateErrors. */
  beforeGrowth: () => Promise<void> = () => Promise.resolve()
  readonly #options: NodeTableOptions
  readonly #stopListening: () => void
  #derived: Derived
  #copiedCore: { readonly entry: CatalogEntry; readonly core: CoreMembers } | undefined

  constructor(options: NodeTableOptions) {
    this.#options = options
    this.#derived = this.#derive()
    this.#stopListening = options.catalog.onChange((names) => {
      if (names === undefined || names.has(dataMembersName) || names.has(coreMembersName)) this.#current()
    })
    if (!options.isDataMember) options.node.peers.admitWith((request) => this.admit(request))
  }

  /** The core, then the data members. */
  all(): readonly ClusterNode[] {
    const { members } = this.#options.gossip.report()
    const zones = new Map(members.map(({ id, entries }) => [id, entries.get('zone')]))
    return this.#stored().map((node) => ({ ...node, zone: zones.get(node.id) ?? '' }))
  }

  /** The ids of `all`. A node that disappears from them was removed. */
  get listed(): readonly NodeId[] {
    return this.#stored().map(({ id }) => id)
  }

  /**
   * The nodes that may hold data: unlike `listed`, with those whose addition or removal is not committed yet, and without
   * learners that never started. It is cheap, and returns the same object until something changes.
   */
  list(): MemberIds {
    return this.#current().ids
  }

  dataMember(id: NodeId | undefined): DataMember | undefined {
    return this.#derived.dataMembers.find((member) => member.id === id)
  }

  /** Lets a node with this peer URL join as a data member. Errors: `address-invalid`, and those of `Catalog.update`. */
  async expect(peerUrl: string): Promise<void> {
    await this.#change((list) => withExpected(list, peerUrl))
  }

  /** Adds a data member, or changes its name and URLs. Errors: `handshake-refused`, and those of `Catalog.update`. */
  async admit(request: JoinRequest): Promise<void> {
    const coreUrls = this.#options.node.group.members().flatMap(({ peerUrls }) => peerUrls)
    const known = decodeDataMembers(this.#options.catalog.get(dataMembersName)?.value)
    // A request that will be refused must have no effect.
    if (typeof withDataMember(known, request, coreUrls) !== 'string') await this.beforeGrowth()
    await this.#change((list) => {
      const changed = withDataMember(list, request, coreUrls)
      if (typeof changed === 'string') throw new QuorateError('handshake-refused', changed)
      return changed
    })
  }

  /** Resolves with false if there is no such data member. Errors: those of `Catalog.update`. */
  async remove(id: NodeId): Promise<boolean> {
    if (this.dataMember(id) === undefined) return false
    await this.#change((list) => withoutDataMember(list, id) ?? list)
    return true
  }

  stop(): void {
    this.#stopListening()
  }

  async #change(change: (list: DataMemberList) => DataMemberList): Promise<void> {
    const { catalog } = this.#options
    await catalog.update(changeTimeoutMs, () => {
      const before = catalog.get(dataMembersName)
      const value = encodeDataMembers(change(decodeDataMembers(before?.value)), before?.value)
      return { changes: [{ name: dataMembersName, value, expected: before?.version ?? 0 }], value: undefined }
    })
  }

  #stored(): Omit<ClusterNode, 'zone'>[] {
    const { node, isDataMember } = this.#options
    const core = isDataMember
      ? (this.#core().members ?? []).map((member) => ({
          ...member,
          name: '',
          clientUrls: [],
          isLearner: false,
        }))
      : node.group.members()
    return [
      ...core.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
        return { id, name, peerUrls, clientUrls, role: isLearner ? 'learner' : 'voter' } as const
      }),
      ...this.#derived.dataMembers.map((member) => ({ ...member, clientUrls: [], role: 'data' }) as const),
    ]
  }

  #core(): CoreMembers {
    const { node, catalog, isDataMember } = this.#options
    if (!isDataMember) return node.memberIds
    const entry = catalog.get(coreMembersName)
    if (entry === undefined) return unknownCore
    if (this.#copiedCore?.entry !== entry) this.#copiedCore = { entry, core: decodeCoreMembers(entry.value) }
    return this.#copiedCore.core
  }

  #current(): Derived {
    const { core, entry } = this.#derived
    if (core !== this.#core() || entry !== this.#options.catalog.get(dataMembersName))
      this.#derived = this.#derive()
    return this.#derived
  }

  #derive(): Derived {
    const { node, catalog, isDataMember } = this.#options
    const [core, entry] = [this.#core(), catalog.get(dataMembersName)]
    const data = decodeDataMembers(entry?.value)
    const removed = [...core.removed, ...data.removed]
    const members = [
      ...(core.members ?? []).map((member) => ({ ...member, isInCore: true })),
      ...data.members.map(({ id, peerUrls }) => ({ id, peerUrls, isInCore: false })),
    ]
    // On a core node, group 0 refuses its own removed members.
    if (core !== unknownCore) node.peers.reach({ members, removed: isDataMember ? removed : data.removed })
    const ids = [...core.ids, ...data.members.map(({ id }) => id)]
    return { core, entry, dataMembers: data.members, ids: { ids, removed } }
  }
}
