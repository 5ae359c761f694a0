import type { Logger, Time } from '../../base/io/index.ts'
import {
  emptyBytes,
  formatId,
  isQuorateError,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { normalizeUrl, type QuorateNode } from '../../replication/groups/index.ts'
import { type Catalog, idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { type CatalogCopy, CoreCalls, FeedFollower, membersEntryName, offerCopy } from '../feed/index.ts'
import { emptyCodec, encodeJson, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'
import { decodeCoreMembers } from './core-members.ts'
import {
  type DataMember,
  dataMembersName,
  decodeDataMembers,
  isSameAddress,
  removedError,
} from './data-members.ts'
import { encodeDescription, type NodeDescription, recordChanges } from './node-records.ts'
import type { NodeTable } from './node-table.ts'

interface DataNodeOptions {
  readonly node: QuorateNode<unknown>
  readonly rpc: NodeRpc
  readonly copy: CatalogCopy
  readonly time: Time
  readonly logger: Logger
  readonly seed: number
  readonly name: string
  readonly peerUrls: readonly string[]
  description(): NodeDescription
}

/** A start with an older copy waits this long for the core. */
const refreshMsMax = 2_000
const firstCopyMsMax = 30_000
const changeTimeoutMs = 5_000

/** A data node sends its name, URLs and description after they have changed, and again until the catalog has them. */
const describeNode: Method<'voter', DataMember & { readonly description: Uint8Array }, void> = {
  kind: rpcKinds.describeNode,
  target: 'voter',
  idempotency: 'safe',
  request: {
    encode: ({ id, name, peerUrls, description }) =>
      encodeJson({ id: formatId(id), name, peerUrls, description: utf8Decode(description) }),
    decode(bytes) {
      const json = objectOf(bytes)
      const [id] = idsOf([json.id])
      if (id === undefined) throw new QuorateError('frame-malformed', 'a description has no id')
      const description = utf8Encode(textOf(json.description))
      return { id, name: textOf(json.name), peerUrls: stringsOf(json.peerUrls), description }
    },
  },
  response: emptyCodec,
}

/** On a core node: stores the descriptions of data nodes. */
export function serveDescriptions(rpc: NodeRpc, nodes: NodeTable): void {
  serve(rpc, describeNode, async (described) => {
    await nodes.admit({ ...described, isChecked: false })
  })
}

/** The link of a data node to the core. */
export class DataNode {
  readonly core: CoreCalls
  readonly catalog: Catalog
  readonly #options: DataNodeOptions
  readonly #follower: FeedFollower
  readonly #self: DataMember

  constructor(options: DataNodeOptions) {
    const { node, name, peerUrls } = options
    this.#options = options
    this.#self = { id: node.group.nodeId, name, peerUrls: peerUrls.map(normalizeUrl) }
    this.core = new CoreCalls(options)
    this.#follower = new FeedFollower({
      ...options,
      core: this.core,
      beforeUpdate: (entryAfter) => this.#beforeUpdate(entryAfter),
      failed: (error) => node.fail(error),
    })
    this.catalog = this.#follower.catalog
    offerCopy(options.rpc, options.copy, this.catalog)
  }

  /**
   * Resolves when the copy is up to date, or after some seconds if there is an older one.
   * Errors: `data-wrong-cluster`, `handshake-refused`, `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { node, logger } = this.#options
    this.#follower.start()
    const isNew = this.#listed() === undefined
    const caughtUp = isNew ? this.#describe(firstCopyMsMax) : this.catalog.confirm(refreshMsMax)
    const [foreign, failure] = await Promise.all([
      isNew ? [] : node.peers.seekMembers(),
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
    if (isNew)
      throw new QuorateError(
        'no-leader',
        `this data node has no copy of the catalog yet (${failure.message})`,
      )
    logger.log('warn', 'serving-without-core', { cause: failure.message })
  }

  isPublished(): boolean {
    const { id } = this.#self
    const listed = this.#listed()
    const isListed = listed !== undefined && isSameAddress(listed, this.#self)
    return isListed && recordChanges(this.catalog, id, this.#options.description()).length === 0
  }

  publish(): Promise<void> {
    return this.#describe(changeTimeoutMs)
  }

  stop(): Promise<void> {
    return this.#follower.stop()
  }

  async #describe(timeoutMs: number): Promise<void> {
    const description = encodeDescription(this.#options.description())
    await this.core.call(describeNode, { ...this.#self, description }, { timeoutMs })
    await this.catalog.confirm(timeoutMs)
  }

  #listed(): DataMember | undefined {
    const { members } = decodeDataMembers(this.catalog.get(dataMembersName)?.value)
    return members.find(({ id }) => id === this.#self.id)
  }

  async #beforeUpdate(entryAfter: (name: string) => Uint8Array | undefined): Promise<void> {
    const { id } = this.#self
    const list = entryAfter(dataMembersName)
    if (list !== this.catalog.get(dataMembersName)?.value) {
      const { members, removed } = decodeDataMembers(list)
      if (removed.includes(id)) throw removedError()
      // Before the first copy that lists this node, the source may merely be behind.
      if (members.every((member) => member.id !== id) && this.#listed() !== undefined) throw unlistedError()
    }
    // Copy the cluster version into this node's private group 0. Its groups read the version there, and it makes an older build
    // refuse the directory.
    const { clusterVersion } = decodeCoreMembers(entryAfter(membersEntryName) ?? emptyBytes)
    await this.#options.node.raiseClusterVersion(clusterVersion, { timeoutMs: changeTimeoutMs })
  }
}

function unlistedError(): QuorateError {
  const text =
    'the voters have gone back to a time before this data node joined. Keep its directory, which may have newer topics. ' +
    'To get them back, stop the voters, start this node, and use --force-new-cluster on the directory that the survivor ' +
    'had before it went on.'
  return new QuorateError('member-not-found', text)
}
