import type { Logger, Time } from '../../base/io/index.ts'
import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { normalizeUrl, type QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { type CatalogCopy, CoreCalls, FeedFollower, membersEntryName, offerCopy } from '../feed/index.ts'
import type { NodeRpc } from '../rpc/index.ts'
import { decodeCoreMembers } from './core-members.ts'
import { type DataMember, dataMembersName, decodeDataMembers, isSameAddress } from './data-members.ts'
import { describeAddress, describeNode } from './descriptions.ts'
import { encodeDescription, type NodeDescription, recordChanges } from './node-records.ts'

interface DataNodeOptions {
  readonly node: QuorateNode<unknown>
  readonly rpc: NodeRpc
  readonly copy: CatalogCopy
  readonly time: Time
  readonly logger: Logger
  readonly seed: number
  readonly name: string
  readonly peerUrls: readonly string[]
  /** False on a data member, which holds only always-writable Redis data. */
  readonly hasRoles: boolean
  description(): NodeDescription
}

/** A start with an older copy waits this long for the core. */
const refreshMsMax = 2_000
const firstCopyMsMax = 30_000
const changeTimeoutMs = 5_000

/**
 * The link of a node that has joined to the core.
 *
 * A node with roles holds groups, whose data a core with an older catalog would delete. So its copy guards the core, and helps to
 * recover it. A node without roles only follows, and has no record in the catalog.
 */
export class DataNode {
  readonly core: CoreCalls
  readonly catalog: Catalog
  readonly #options: DataNodeOptions
  readonly #follower: FeedFollower
  readonly #self: DataMember

  constructor(options: DataNodeOptions) {
    const { node, name, peerUrls, hasRoles } = options
    this.#options = options
    this.#self = { id: node.group.nodeId, name, peerUrls: peerUrls.map(normalizeUrl) }
    this.core = new CoreCalls(options)
    this.#follower = new FeedFollower({
      ...options,
      core: this.core,
      guardsCore: hasRoles,
      beforeUpdate: (entryAfter) => this.#beforeUpdate(entryAfter),
      failed: (error) => node.fail(error),
    })
    this.catalog = this.#follower.catalog
    if (hasRoles) offerCopy(options.rpc, options.copy, this.catalog)
  }

  /**
   * Resolves when the copy is up to date, or after some seconds if there is an older one.
   * Errors: `data-wrong-cluster`, `handshake-refused`, `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { node, logger, hasRoles } = this.#options
    this.#follower.start()
    const isNew = this.#listed() === undefined
    const caughtUp = isNew ? this.#describe(firstCopyMsMax) : this.catalog.confirm(refreshMsMax)
    const [foreign, failure] = await Promise.all([
      // A node without roles starts whatever its join addresses lead to.
      isNew || !hasRoles ? [] : node.peers.seekMembers(),
      caughtUp.then(
        () => undefined,
        (error: unknown) => error,
      ),
    ])
    if (foreign.length > 0) {
      const text = `--join names ${foreign.join(', ')}, but this data directory belongs to another cluster`
      throw new QuorateError('data-wrong-cluster', `${text}: correct the flag, or use an empty directory`)
    }
    if (failure === undefined) return
    if (!isQuorateError(failure, 'timeout')) throw failure
    // The core also seems silent to a node that has failed because it was removed.
    if (node.isStopped) throw new QuorateError('stopped', 'this node has stopped')
    if (isNew)
      throw new QuorateError('no-leader', `this node has no copy of the catalog yet (${failure.message})`)
    logger.log('warn', 'serving-without-core', { cause: failure.message })
  }

  isPublished(): boolean {
    const { hasRoles, description } = this.#options
    const { id } = this.#self
    const listed = this.#listed()
    if (listed === undefined || !isSameAddress(listed, this.#self)) return false
    return !hasRoles || recordChanges(this.catalog, id, description()).length === 0
  }

  publish(): Promise<void> {
    return this.#describe(changeTimeoutMs)
  }

  stop(): Promise<void> {
    return this.#follower.stop()
  }

  async #describe(timeoutMs: number): Promise<void> {
    if (this.#options.hasRoles) {
      const description = encodeDescription(this.#options.description())
      await this.core.call(describeNode, { ...this.#self, description }, { timeoutMs })
    } else await this.core.call(describeAddress, this.#self, { timeoutMs })
    await this.catalog.confirm(timeoutMs)
  }

  #listed(): DataMember | undefined {
    const { members } = decodeDataMembers(this.catalog.get(dataMembersName)?.value)
    return members.find(({ id }) => id === this.#self.id)
  }

  async #beforeUpdate(entryAfter: (name: string) => Uint8Array | undefined): Promise<void> {
    const { node, hasRoles } = this.#options
    const { id } = this.#self
    const list = entryAfter(dataMembersName)
    if (list !== this.catalog.get(dataMembersName)?.value) {
      const { members, removed } = decodeDataMembers(list)
      if (removed.includes(id)) throw removedError()
      // Before the first copy that lists this node, the source may merely be behind.
      if (members.every((member) => member.id !== id) && this.#listed() !== undefined)
        throw unlistedError(hasRoles)
    }
    // A node without groups may run in a cluster whose version it does not know.
    if (!hasRoles) return
    // Copy the cluster version into this node's private group 0. Its groups read the version there, and it makes an older build
    // refuse the directory.
    const { clusterVersion } = decodeCoreMembers(entryAfter(membersEntryName) ?? emptyBytes)
    await node.raiseClusterVersion(clusterVersion, { timeoutMs: changeTimeoutMs })
  }
}

function removedError(): QuorateError {
  return new QuorateError(
    'member-not-found',
    'this member was removed from the cluster. You can delete its data.',
  )
}

/** Returns the error for a node whose join the core has forgotten. It must stop: no node would replicate its clients' writes. */
function unlistedError(hasRoles: boolean): QuorateError {
  const text = hasRoles
    ? 'the voters have gone back to a time before this data node joined. Keep its directory, which may have newer topics. ' +
      'To get them back, stop the voters, start this node, and use --force-new-cluster on the directory that the survivor ' +
      'had before it went on.'
    : 'the cluster does not know this member any more: --force-new-cluster was used on a member that had not heard of it. ' +
      'Add it again with an empty data directory.'
  return new QuorateError('member-not-found', text)
}
