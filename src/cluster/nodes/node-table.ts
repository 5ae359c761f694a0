import type { Time, Timer } from '../../base/io/index.ts'
import { equalBytes, formatId, type NodeId, QuorateError } from '../../base/util/index.ts'
import {
  clusterVersionMin,
  type JoinRequest,
  type MemberIds,
  normalizeUrl,
  outdatedPeerText,
  parseAddress,
  type QuorateNode,
} from '../../replication/groups/index.ts'
import type { Catalog, CatalogChange, CatalogEntry } from '../catalog/index.ts'
import { membersEntryName } from '../feed/index.ts'
import { activatePlacement, removalFence } from '../placement/index.ts'
import { type CoreMembers, coreMembersOf, decodeCoreMembers } from './core-members.ts'
import {
  type DataMember,
  type DataMemberList,
  dataMembersName,
  decodeDataMembers,
  encodeDataMembers,
  isSameToken,
  withDataMember,
  withExpected,
  withoutDataMember,
} from './data-members.ts'
import {
  decodeRecord,
  type NodeDescription,
  type NodeRole,
  nodeRoles,
  recordChanges,
  recordName,
  recordPrefix,
} from './node-records.ts'
import { memberIn, type ProcessFacts, withoutOrphans, withProcessFacts } from './role-processes.ts'

const changeTimeoutMs = 5_000
const descriptionBytesMax = 4_096
/** The interval at which the members of group 0 are polled, because their changes have no event. */
const watchMs = 250
/** The core of a node that has joined, before its first copy of the catalog. */
const unknownCore: CoreMembers = { ids: [], removed: [], members: [], clusterVersion: 0 }

export interface ClusterNode extends ProcessFacts {
  readonly id: NodeId
  /** Empty until the node has started for the first time. */
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Empty for a data member. */
  readonly clientUrls: readonly string[]
  /** Its place in group 0. `data`: none, as for a data node or a data member. */
  readonly role: 'voter' | 'learner' | 'data'
  /** The roles that the node was started with. Empty for a learner or a data member. */
  readonly roles: readonly NodeRole[]
  /** Empty if the node has none, or is a data member. */
  readonly zone: string
  /** Its machine: from `--host`, else from its first peer URL. */
  readonly host: string
  /** An operator wants its replicas to move elsewhere. */
  readonly isDraining: boolean
  /** Only a role process has these two: its member, and its name there. */
  readonly partOf: NodeId | undefined
  readonly process?: string | undefined
  /** The names of the role processes that this member wants. Undefined: none. */
  readonly processes?: readonly string[] | undefined
  /** Only a data node has it: the newest cluster version that it knows. */
  readonly versionMax?: number | undefined
}

interface NodeTableOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'memberIds' | 'peers'>
  /** The cluster's catalog. On a node that has joined, the local copy. */
  readonly catalog: Catalog
  readonly time: Time
  /** This node has joined, with or without roles. */
  readonly isOutsideCore: boolean
  readonly joinToken?: string | undefined
}

/** The cached content of the table. It is valid until `source` is replaced or an entry about nodes changes. */
interface Derived {
  readonly source: MemberIds | CatalogEntry | undefined
  readonly core: CoreMembers
  readonly dataMembers: DataMemberList
  readonly ids: MemberIds
  readonly memberIds: MemberIds
  readonly all: readonly ClusterNode[]
  readonly byId: ReadonlyMap<NodeId, ClusterNode>
}

/** All nodes of the cluster. The table also tells the peer connections which nodes to reach and which to refuse. */
export class NodeTable {
  /** Is awaited before a node is added. Its errors are QuorateErrors. */
  beforeGrowth: () => Promise<void> = () => Promise.resolve()
  readonly #options: NodeTableOptions
  readonly #stopListening: () => void
  readonly #listeners = new Set<() => void>()
  #derived: Derived
  /** The content that the listeners were last told of. */
  #told: Derived
  #watcher: Timer | undefined
  #isStopped = false

  constructor(options: NodeTableOptions) {
    this.#options = options
    this.#derived = this.#derive(undefined)
    this.#reachPeers()
    this.#told = this.#derived
    const isAboutNodes = (name: string): boolean =>
      name === dataMembersName || name === membersEntryName || name.startsWith(recordPrefix)
    this.#stopListening = options.catalog.onChange((names) => {
      if (names !== undefined && ![...names].some(isAboutNodes)) return
      this.#update()
      this.#tell()
    })
    if (!options.isOutsideCore) options.node.peers.admitWith((request) => this.admit(request))
  }

  /**
   * Returns the nodes of the core, then those that have joined. Like all reads, it is cheap, and returns the same object until a
   * change.
   */
  all(): readonly ClusterNode[] {
    return this.#current().all
  }

  get(id: NodeId): ClusterNode | undefined {
    return this.#current().byId.get(id)
  }

  /** The ids of `all`. A node that disappears from them was removed. */
  get listed(): readonly NodeId[] {
    return [...this.#current().byId.keys()]
  }

  /**
   * The nodes that may hold data: unlike `listed`, with those whose addition or removal is not committed yet, and without
   * learners that never started.
   */
  list(): MemberIds {
    return this.#current().ids
  }

  /** `list` without role processes. */
  listMembers(): MemberIds {
    return this.#current().memberIds
  }

  /** Returns `id`, and then the ids of that node's role processes. */
  processesOf(id: NodeId): readonly NodeId[] {
    return [id, ...this.all().flatMap((node) => (node.partOf === id ? [node.id] : []))]
  }

  /** The members that were started with this role, without their role processes. */
  membersWith(role: NodeRole): readonly NodeId[] {
    return this.all().flatMap(({ id, roles, partOf }) =>
      partOf === undefined && roles.includes(role) ? id : [],
    )
  }

  /** Returns the member that a role process belongs to. Any other node is its own member. */
  memberOf(id: NodeId): NodeId {
    return this.get(id)?.partOf ?? id
  }

  get core(): CoreMembers {
    return this.#current().core
  }

  /** The cluster version of the core, also on a node that has joined. 0 until that node has heard it. */
  get clusterVersion(): number {
    return this.core.clusterVersion
  }

  /** The voters of the core, or undefined if the cluster has no data nodes. */
  get votersBesideDataNodes(): readonly NodeId[] | undefined {
    const all = this.all()
    return all.some(isDataNode) ? all.filter(({ role }) => role === 'voter').map(({ id }) => id) : undefined
  }

  /** Returns the node with this id if it has joined, with or without roles. */
  dataMember(id: NodeId | undefined): DataMember | undefined {
    return this.#derived.dataMembers.members.find((member) => member.id === id)
  }

  /**
   * Calls `listener` after each change, and sometimes without one. It must not throw or take long. Returns a function that ends
   * the calls.
   */
  onChange(listener: () => void): () => void {
    const call = (): void => listener()
    this.#listeners.add(call)
    if (this.#watcher === undefined && !this.#options.isOutsideCore) this.#watch()
    return () => void this.#listeners.delete(call)
  }

  /** Lets a node with this peer URL join. Errors: `address-invalid`, and those of `Catalog.update`. */
  async expect(peerUrl: string): Promise<void> {
    await this.#change((list) => withExpected(list, peerUrl))
  }

  /**
   * On a core node: adds a data member or a data node, or changes what it says about itself. A data node activates the planner.
   * Errors: `handshake-refused`, and those of `Catalog.update`.
   */
  async admit(request: JoinRequest): Promise<void> {
    const { node, catalog, joinToken } = this.#options
    const { id, token, description } = request
    const joining = { ...request, isChecked: request.isChecked || isSameToken(token, joinToken) }
    const coreUrls = node.group.members().flatMap(({ peerUrls }) => peerUrls)
    const withNode = (list: DataMemberList): DataMemberList => {
      const changed = withDataMember(list, joining, coreUrls)
      if (typeof changed === 'string') throw new QuorateError('handshake-refused', changed)
      return changed
    }
    const { isDraining: _, ...fields } = decodeRecord(description)
    if (description !== undefined && (description.length > descriptionBytesMax || !fields.roles?.length))
      throw new QuorateError(
        'handshake-refused',
        `a data node needs roles, and at most ${descriptionBytesMax} bytes for its URLs`,
      )
    if (description !== undefined && (fields.versionMax ?? 0) < clusterVersionMin)
      throw new QuorateError('handshake-refused', outdatedPeerText(id))
    // A repeated request that is in effect returns at once. Its node has timed out before, and must not wait for a slow cluster
    // again.
    const listed = this.dataMember(id)
    const isListed =
      listed?.name === request.name && listed.peerUrls.join() === request.peerUrls.map(normalizeUrl).join()
    if (isListed && (description === undefined || recordChanges(catalog, id, fields).length === 0)) return
    // Check for a refusal first, because a refused request must have no effect.
    await catalog.confirm(changeTimeoutMs)
    withNode(this.#dataMembers(this.core))
    if (fields.partOf === undefined) await this.beforeGrowth()
    else if (listed === undefined) this.#requireWanted(fields)
    if (description === undefined) return await this.#change(withNode)
    await activatePlacement(catalog, changeTimeoutMs)
    await this.#change(withNode, () => recordChanges(catalog, id, fields))
  }

  /** Marks a node as draining, or clears the mark. Errors: `member-not-found`, and those of `Catalog.update`. */
  async setDraining(id: NodeId, isDraining: boolean): Promise<void> {
    const { catalog } = this.#options
    await catalog.update(changeTimeoutMs, () => {
      if (this.get(id) === undefined)
        throw new QuorateError('member-not-found', `there is no member ${formatId(id)}`)
      return { changes: recordChanges(catalog, id, { isDraining }), value: undefined }
    })
  }

  /**
   * Removes a node that has joined, and resolves with false if there is none. `check` runs on the current catalog before each
   * attempt. Errors: those of `check` and of `Catalog.update`.
   */
  async remove(id: NodeId, check?: () => void): Promise<boolean> {
    const { catalog } = this.#options
    if (this.dataMember(id) === undefined) return false
    await this.#change(
      (list) => withoutDataMember(list, id) ?? list,
      () => {
        check?.()
        // The expected version of the record guards against a controller of an older release, which knows no fence, and gives
        // replicas only to nodes whose drain was undone.
        const name = recordName(id)
        return [{ name, value: undefined, expected: catalog.get(name)?.version ?? 0 }, removalFence(catalog)]
      },
    )
    return true
  }

  stop(): void {
    this.#isStopped = true
    this.#stopListening()
    this.#watcher?.cancel()
  }

  /**
   * Refuses a role process that its member has not announced. The error code makes the process ask again, because its member may
   * be about to do so.
   */
  #requireWanted(fields: NodeDescription): void {
    if (this.get(memberIn(fields) ?? 0n)?.processes?.includes(fields.process ?? '') !== true)
      throw new QuorateError(
        'no-leader',
        `member ${fields.partOf} has not announced a process ${fields.process}`,
      )
  }

  #dataMembers(core: CoreMembers): DataMemberList {
    const { catalog } = this.#options
    return withoutOrphans(decodeDataMembers(catalog.get(dataMembersName)?.value), catalog, core.removed)
  }

  async #change(
    change: (list: DataMemberList) => DataMemberList,
    others: () => CatalogChange[] = () => [],
  ): Promise<void> {
    const { catalog } = this.#options
    await catalog.update(changeTimeoutMs, () => {
      const before = catalog.get(dataMembersName)
      const value = encodeDataMembers(change(this.#dataMembers(this.core)), before?.value)
      const changes = [{ name: dataMembersName, value, expected: before?.version ?? 0 }, ...others()]
      const isSame = changes.length === 1 && before !== undefined && equalBytes(before.value, value)
      return { changes: isSame ? [] : changes, value: undefined }
    })
  }

  #watch(): void {
    if (this.#isStopped) return
    this.#watcher = this.#options.time.startTimer(watchMs, () => {
      this.#watch()
      this.#tell()
    })
  }

  #tell(): void {
    if (this.#told === this.#current()) return
    this.#told = this.#derived
    for (const listener of this.#listeners) listener()
  }

  #current(): Derived {
    if (this.#derived.source !== this.#source()) this.#update()
    return this.#derived
  }

  /** Derives the table before the connections change. Their changes are logged, and a readable log asks the table for names. */
  #update(): void {
    this.#derived = this.#derive(this.#derived)
    this.#reachPeers()
  }

  #reachPeers(): void {
    const { node, isOutsideCore } = this.#options
    const { core, all, byId, ids, dataMembers } = this.#derived
    if (core === unknownCore) return
    const self = byId.get(node.group.nodeId)
    // Nodes with groups keep their connections open, because any two may share a group or call each other's leaders. Data members
    // connect when they need to.
    const isStanding = !isOutsideCore || (self !== undefined && isDataNode(self))
    const members = [
      ...(isOutsideCore ? core.members : []).map((member) => ({ ...member, isInCore: true, isStanding })),
      ...all
        .filter(({ role }) => role === 'data')
        .map((one) => ({ ...one, isInCore: false, isStanding: isStanding && isDataNode(one) })),
    ]
    // On a core node, group 0 refuses its own removed members.
    node.peers.reach({ members, removed: isOutsideCore ? ids.removed : dataMembers.removed })
  }

  #source(): Derived['source'] {
    const { node, catalog, isOutsideCore } = this.#options
    return isOutsideCore ? catalog.get(membersEntryName) : node.memberIds
  }

  #derive(before: Derived | undefined): Derived {
    const { node, catalog, isOutsideCore } = this.#options
    const copied = catalog.get(membersEntryName)
    const core = isOutsideCore
      ? copied === undefined
        ? unknownCore
        : decodeCoreMembers(copied.value)
      : coreMembersOf(node)
    const data = this.#dataMembers(core)
    const all = withProcessFacts([
      ...core.members.map((member) => nodeOf(catalog, member, member.isLearner ? 'learner' : 'voter')),
      ...data.members.map((member) => nodeOf(catalog, member, 'data')),
    ])
    const byId = new Map(all.map((one) => [one.id, one]))
    const removed = [...core.removed, ...data.removed]
    const ids = { ids: [...core.ids, ...data.members.map(({ id }) => id)], removed }
    const memberIds = { ids: ids.ids.filter((id) => byId.get(id)?.partOf === undefined), removed }
    return {
      source: this.#source(),
      core,
      dataMembers: data,
      ids: reused(before?.ids, ids),
      memberIds: reused(before?.memberIds, memberIds),
      all,
      byId,
    }
  }
}

/** Returns `before` if the ids are the same, because readers notice a change by the identity of the object. */
function reused(before: MemberIds | undefined, now: MemberIds): MemberIds {
  const isSame = before?.ids.join() === now.ids.join() && before.removed.join() === now.removed.join()
  return isSame ? before : now
}

function isDataNode({ role, roles }: ClusterNode): boolean {
  return role === 'data' && roles.length > 0
}

function nodeOf(
  catalog: Catalog,
  { id, name, peerUrls, clientUrls }: DataMember & { readonly clientUrls?: readonly string[] },
  role: ClusterNode['role'],
): Omit<ClusterNode, keyof ProcessFacts> {
  const record = decodeRecord(catalog.get(recordName(id))?.value)
  const [firstUrl] = peerUrls
  return {
    id,
    name,
    peerUrls,
    role,
    ...record,
    partOf: memberIn(record),
    clientUrls: clientUrls ?? record.clientUrls,
    roles: role === 'learner' ? [] : (record.roles ?? (role === 'voter' ? nodeRoles : [])),
    host: record.host || (firstUrl === undefined ? formatId(id) : parseAddress(firstUrl).host),
  }
}
