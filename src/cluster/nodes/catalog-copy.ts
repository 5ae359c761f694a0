import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import {
  compareBytes,
  formatId,
  isQuorateError,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { accessName, rolePrefix, userPrefix } from '../auth/index.ts'
import type { Catalog, CatalogChange } from '../catalog/index.ts'
import { arrayOf, idsOf, objectOf, stringsOf } from '../catalog/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import { coreMembersName, encodeCoreMembers, isBefore, positionOfCoreMembers } from './core-members.ts'
import { type DataMember, dataMembersName, decodeDataMembers } from './data-members.ts'
import type { NodeTable } from './node-table.ts'

/**
 * A data member polls the core for the catalog entries that it needs: nodes, users, and the placement of its data. It stores them
 * in a catalog of its own, so that it can start while the core is down.
 *
 * Format: docs/internals/formats/peers.md.
 */

const pollMs = 1_000
const pollTimeoutMs = 2_000
/** A start with an older copy waits this long for a new one. */
const refreshMsMax = 3_000
/** After this time without a copy, all known members of group 0 may have been replaced. */
const lostMs = 5_000
const firstCopyMsMax = 30_000
/** Limit of one catalog command. */
const changesMax = 1_000
const changeTimeoutMs = 5_000

export interface CopyOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'memberIds' | 'peers' | 'fail'>
  readonly catalog: Catalog
  /** The state machine of group 0. */
  readonly applied: { readonly appliedTerm: number; readonly appliedIndex: number }
  /** Names of entries that data members need beside nodes and users. Their values must be JSON. */
  readonly copiedEntries: readonly string[]
  readonly rpc: NodeRpc
  readonly logger: Logger
}

interface SourceOptions extends CopyOptions {
  readonly nodes: NodeTable
  /** Differs in each run of the process. */
  readonly run: number
}

interface FollowerOptions extends CopyOptions {
  readonly time: Time
  readonly self: DataMember
}

/** On a core node: responds to the polls of data members. */
export function serveCatalogCopies(options: SourceOptions): void {
  const { node, catalog, applied, rpc, run } = options
  let [count, list] = [0, node.memberIds]
  catalog.onChange((names) => {
    if (names === undefined || [...names].some((name) => isCopied(name, options))) count++
  })
  rpc.handle(rpcKinds.clusterCopy, (request) => {
    const { known, ...caller } = objectOf(request.subarray(rpcHeaderBytes))
    updateMember(options, caller)
    if (list !== node.memberIds) count++
    list = node.memberIds
    const tag = `${run}-${count}`
    if (known === tag) return utf8Encode(JSON.stringify({ tag }))
    const position = { term: applied.appliedTerm, index: applied.appliedIndex }
    const core = {
      name: coreMembersName,
      value: encodeCoreMembers({ ...list, members: node.group.members() }, position),
    }
    const copied = catalog.entries('').filter(({ name }) => isCopied(name, options))
    const entries = [core, ...copied].map(({ name, value }) => [name, utf8Decode(value)])
    return utf8Encode(JSON.stringify({ tag, entries }))
  })
}

function isCopied(name: string, { copiedEntries }: CopyOptions): boolean {
  return (
    [accessName, dataMembersName, ...copiedEntries].includes(name) ||
    [userPrefix, rolePrefix].some((prefix) => name.startsWith(prefix))
  )
}

/** A data member can restart with another name or address. */
function updateMember({ nodes, logger }: SourceOptions, caller: Readonly<Record<string, unknown>>): void {
  const known = nodes.dataMember(idsOf([caller.id])[0])
  const [name, peerUrls] = [String(caller.name), stringsOf(caller.peerUrls)]
  if (known === undefined || (known.name === name && known.peerUrls.join() === peerUrls.join())) return
  nodes.admit({ id: known.id, name, peerUrls, isChecked: false }).catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    logger.log('warn', 'data-member-not-updated', { member: known.id, cause: error.message })
  })
}

/** On a data member: keeps the copy up to date. */
export class CatalogFollower {
  readonly #options: FollowerOptions
  readonly #isCopied = Promise.withResolvers<void>()
  #tag = ''
  /** When the copy was last found to be up to date, or the start. */
  #copiedMs: number
  #isStopped = false

  constructor(options: FollowerOptions) {
    this.#options = options
    this.#isCopied.promise.catch(() => undefined)
    this.#copiedMs = options.time.monotonicMs()
    void this.#run()
    void this.#seekWhileLost()
  }

  /**
   * Resolves when the copy is up to date, or after some seconds if there is an older one.
   * Errors: `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { time, catalog } = this.#options
    const hasCopy = catalog.get(coreMembersName) !== undefined
    const timer = time.startTimer(hasCopy ? refreshMsMax : firstCopyMsMax, () => {
      if (hasCopy) this.#isCopied.resolve()
      else
        this.#isCopied.reject(
          new QuorateError('no-leader', 'no member of the cluster has told this one who belongs to it'),
        )
    })
    await this.#isCopied.promise.finally(() => timer.cancel())
  }

  stop(): void {
    this.#isStopped = true
    this.#isCopied.reject(new QuorateError('stopped', 'this member has stopped'))
  }

  async #run(): Promise<void> {
    const { node, time, logger } = this.#options
    for (let turn = 0; !this.#isStopped; ) {
      const core = node.peers.outside.members.filter(({ isInCore }) => isInCore).map(({ id }) => id)
      // Data members among the reported peers refuse the request.
      const sources = this.#isLost ? [...core, ...node.peers.reportedPeers] : core
      const source = sources[turn % sources.length]
      try {
        if (source !== undefined && (await this.#copyFrom(source))) {
          this.#copiedMs = time.monotonicMs()
          this.#isCopied.resolve()
        } else turn++
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') {
          this.#isCopied.reject(error)
          return
        }
        logger.log('debug', 'cluster-not-copied', { cause: error.message })
        turn++
      }
      await sleep(time, this.#tag === '' ? pollMs / 10 : pollMs)
    }
  }

  get #isLost(): boolean {
    return this.#options.time.monotonicMs() - this.#copiedMs >= lostMs
  }

  /** Runs beside `#run`, so that a dead address does not delay the polls of known nodes. */
  async #seekWhileLost(): Promise<void> {
    const { node, time } = this.#options
    while (!this.#isStopped) {
      if (this.#isLost) await node.peers.seekMembers()
      await sleep(time, pollMs)
    }
  }

  /** Returns false if the source is behind this node. */
  async #copyFrom(source: bigint): Promise<boolean> {
    const { node, catalog, rpc, self } = this.#options
    const { id, name, peerUrls } = self
    const body = utf8Encode(JSON.stringify({ known: this.#tag, id: formatId(id), name, peerUrls }))
    const request = requestOf(rpcKinds.clusterCopy, body)
    const response = objectOf(await rpc.call(source, request, { timeoutMs: pollTimeoutMs }))
    if (response.tag === this.#tag) return true
    const entries = new Map(
      arrayOf(response.entries).map((entry) => {
        const [entryName, text] = stringsOf(entry)
        return [entryName ?? '', utf8Encode(text ?? '')]
      }),
    )
    const { members, removed } = decodeDataMembers(entries.get(dataMembersName))
    if (removed.includes(id)) {
      const text = 'this member was removed from the cluster. You can delete its data.'
      node.fail(new QuorateError('member-not-found', text))
      return false
    }
    const position = positionOfCoreMembers(entries.get(coreMembersName))
    const own = catalog.get(coreMembersName)
    if (isBefore(position, positionOfCoreMembers(own?.value))) return false
    if (members.every((other) => other.id !== id)) {
      // Every stored copy lists this node. Before the first one, the source may merely be behind.
      if (own !== undefined) node.fail(forgottenError())
      return false
    }
    await this.#store(entries)
    this.#tag = String(response.tag)
    return true
  }

  async #store(entries: ReadonlyMap<string, Uint8Array>): Promise<void> {
    const { catalog } = this.#options
    const gone = catalog.entries('').filter(({ name }) => isCopied(name, this.#options) && !entries.has(name))
    const changed = [...entries].filter(([name, value]) => {
      const before = catalog.get(name)?.value
      return before === undefined || compareBytes(before, value) !== 0
    })
    const changes: CatalogChange[] = [
      ...gone.map(({ name }) => ({ name, value: undefined, expected: undefined })),
      ...changed.map(([name, value]) => ({ name, value, expected: undefined })),
    ]
    // The log position goes last: after a crash before it, this copy counts as incomplete.
    changes.sort(
      (one, other) => Number(one.name === coreMembersName) - Number(other.name === coreMembersName),
    )
    for (let i = 0; i < changes.length; i += changesMax) {
      await catalog.commit(changes.slice(i, i + changesMax), {
        timeoutMs: changeTimeoutMs,
      })
    }
  }
}

/** The survivor of a forced new cluster never saw this node join, so no node would replicate its clients' writes. */
function forgottenError(): QuorateError {
  const text =
    'the cluster does not know this member any more: --force-new-cluster was used on a member that had not heard of it. ' +
    'Add it again with an empty data directory.'
  return new QuorateError('member-not-found', text)
}
