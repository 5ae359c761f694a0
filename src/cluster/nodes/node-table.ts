import { type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import type { Applied } from '../../etcd/mvcc/index.ts'
import type { JoinRequest, MemberIds, OutsideMember, QuorateNode } from '../../replication/groups/index.ts'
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

type Node = Pick<QuorateNode<Applied>, 'group' | 'memberIds' | 'reach' | 'admitWith'>

export interface ClusterMembersOptions {
  readonly node: Node
  readonly catalog: Catalog
  /** Then the catalog is a copy of that of the cluster. */
  readonly isDataMember: boolean
}

/** What follows from the members of group 0, and from the list of data members. */
interface Known {
  readonly core: CoreMembers
  readonly entry: CatalogEntry | undefined
  readonly ids: MemberIds
}

/** Everybody who has the data of Redis clients: the members of group 0, and the data members. */
export class ClusterMembers {
  readonly #options: ClusterMembersOptions
  readonly #stopListening: () => void
  #known: Known
  #copied: { readonly entry: CatalogEntry; readonly core: CoreMembers } | undefined
  dataMembers: readonly DataMember[] = []

  constructor(options: ClusterMembersOptions) {
    this.#options = options
    this.#known = this.#look()
    this.#stopListening = options.catalog.onChange((names) => {
      if (names === undefined || names.has(dataMembersName) || names.has(coreMembersName)) this.list()
    })
    if (!options.isDataMember) options.node.admitWith((request) => this.takeIn(request))
  }

  /** Another object after each change. */
  list(): MemberIds {
    const isSame =
      this.#known.core === this.#core() && this.#known.entry === this.#options.catalog.get(dataMembersName)
    if (!isSame) this.#known = this.#look()
    return this.#known.ids
  }

  /** Those of `list` whose membership is certain. Who disappears from here was removed. */
  get listed(): readonly NodeId[] {
    const { node, isDataMember } = this.#options
    const core = isDataMember ? (this.#core().members ?? []) : node.group.members()
    return [...core, ...this.dataMembers].map(({ id }) => id)
  }

  stop(): void {
    this.#stopListening()
  }

  /** Lets a node with this peer URL join. Errors: `address-invalid`, and those of `Catalog.update`. */
  async expect(peerUrl: string): Promise<void> {
    await this.#change((list) => withExpected(list, peerUrl))
  }

  /** Resolves with false if there is no such data member. Errors: those of `Catalog.update`. */
  async remove(id: NodeId): Promise<boolean> {
    if (this.dataMembers.every((member) => member.id !== id)) return false
    await this.#change((list) => withoutDataMember(list, id) ?? list)
    return true
  }

  /** Adds a data member, or changes its name and URLs. Errors: `handshake-refused`, and those of `Catalog.update`. */
  async takeIn(request: JoinRequest): Promise<void> {
    const coreUrls = this.#options.node.group.members().flatMap(({ peerUrls }) => peerUrls)
    await this.#change((list) => {
      const changed = withDataMember(list, request, coreUrls)
      if (typeof changed === 'string') throw new QuorateError('handshake-refused', changed)
      return changed
    })
  }

  async #change(change: (list: DataMemberList) => DataMemberList): Promise<void> {
    const { catalog } = this.#options
    await catalog.update(changeTimeoutMs, () => {
      const before = catalog.get(dataMembersName)
      const value = encodeDataMembers(change(decodeDataMembers(before?.value)), before?.value)
      return { changes: [{ name: dataMembersName, value, expected: before?.version ?? 0 }], value: undefined }
    })
  }

  #core(): CoreMembers {
    const { node, catalog, isDataMember } = this.#options
    if (!isDataMember) return node.memberIds
    const entry = catalog.get(coreMembersName)
    if (entry === undefined) return noMembers
    if (this.#copied?.entry !== entry) this.#copied = { entry, core: decodeCoreMembers(entry.value) }
    return this.#copied.core
  }

  #look(): Known {
    const { node, catalog, isDataMember } = this.#options
    const [core, entry] = [this.#core(), catalog.get(dataMembersName)]
    const { members, removed } = decodeDataMembers(entry?.value)
    this.dataMembers = members
    const outside: OutsideMember[] = members.map(({ id, peerUrls }) => ({ id, peerUrls, isInCore: false }))
    const coreMembers = (core.members ?? []).map((member) => ({ ...member, isInCore: true }))
    const removedIds = [...core.removed, ...removed]
    // The members of group 0 refuse its removed ones anyway.
    const refused = isDataMember ? removedIds : removed
    if (core !== noMembers) node.reach({ members: [...coreMembers, ...outside], removed: refused })
    const ids = [...core.ids, ...members.map(({ id }) => id)]
    return { core, entry, ids: { ids, removed: removedIds } }
  }
}

/** Before the first copy, a data member knows nobody but those that it has asked. */
const noMembers: CoreMembers = { ids: [], removed: [] }
