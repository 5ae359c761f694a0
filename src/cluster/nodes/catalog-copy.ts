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
import type { Catalog, CatalogChange, CatalogEntry, ConfirmedCatalog } from '../catalog/index.ts'
import { arrayOf, idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { type CoreCalls, isBefore, membersEntryName } from '../feed/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import { encodeCoreMembers, positionOfCoreMembers } from './core-members.ts'
import {
  type DataMember,
  dataMembersName,
  decodeDataMembers,
  forgottenError,
  removedError,
} from './data-members.ts'
import { decodeRecord, recordPrefix } from './node-records.ts'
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
  readonly core: CoreCalls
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
    const { known, caller } = decodePoll(request.subarray(rpcHeaderBytes))
    if (caller !== undefined) updateMember(options, caller)
    if (list !== node.memberIds) count++
    list = node.memberIds
    const tag = `${run}-${count}`
    if (known === tag) return utf8Encode(JSON.stringify({ tag }))
    const position = { term: applied.appliedTerm, index: applied.appliedIndex }
    const core = {
      name: membersEntryName,
      value: encodeCoreMembers(options.nodes.core, position),
    }
    const copied = catalog.entries('').filter((entry) => isCopied(entry.name, options) && isNeeded(entry))
    const entries = [core, ...copied].map(({ name, value }) => [name, utf8Decode(value)])
    return utf8Encode(JSON.stringify({ tag, entries }))
  })
}

/** `known` is the tag of the copy that the caller has. */
export function decodePoll(body: Uint8Array): {
  readonly known: unknown
  readonly caller: DataMember | undefined
} {
  const json = objectOf(body)
  const [id] = idsOf([json.id])
  const caller =
    id === undefined ? undefined : { id, name: textOf(json.name), peerUrls: stringsOf(json.peerUrls) }
  return { known: json.known, caller }
}

/** There are no entries if the caller has the copy with this tag. */
export function decodeCopy(response: Uint8Array): {
  readonly tag: string
  readonly entries: ReadonlyMap<string, Uint8Array>
} {
  const json = objectOf(response)
  const entries = arrayOf(json.entries).map((entry) => {
    const [name = '', text = ''] = stringsOf(entry)
    return [name, utf8Encode(text)] as const
  })
  return { tag: textOf(json.tag), entries: new Map(entries) }
}

function isCopied(name: string, { copiedEntries }: CopyOptions): boolean {
  return (
    [accessName, dataMembersName, ...copiedEntries].includes(name) ||
    [userPrefix, rolePrefix, recordPrefix].some((prefix) => name.startsWith(prefix))
  )
}

/** Of the nodes' records, a data member needs those of role processes, which it must not count as members. */
function isNeeded({ name, value }: CatalogEntry): boolean {
  return !name.startsWith(recordPrefix) || decodeRecord(value).partOf !== undefined
}

/** A data member can restart with another name or address. */
function updateMember({ nodes, logger }: SourceOptions, { id, name, peerUrls }: DataMember): void {
  const known = nodes.dataMember(id)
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
  #isStopped = false

  constructor(options: FollowerOptions) {
    this.#options = options
    this.#isCopied.promise.catch(() => undefined)
    void this.#run()
  }

  /**
   * Resolves when the copy is up to date, or after some seconds if there is an older one.
   * Errors: `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { time, catalog } = this.#options
    const hasCopy = catalog.get(membersEntryName) !== undefined
    const timer = time.startTimer(hasCopy ? refreshMsMax : firstCopyMsMax, () => {
      if (hasCopy) this.#isCopied.resolve()
      else
        this.#isCopied.reject(
          new QuorateError('no-leader', 'no member of the cluster has told this one who belongs to it'),
        )
    })
    await this.#isCopied.promise.finally(() => timer.cancel())
  }

  /**
   * Reads the copied entries from a core node that has confirmed them. They have no versions, and are not stored. Errors:
   * those of `CoreCalls.once`.
   */
  async confirm(timeoutMs: number): Promise<ConfirmedCatalog> {
    const { core } = this.#options
    const source = core.current()
    await core.confirmAt(source, timeoutMs).catch((error: unknown) => {
      // A release without the feed has only entries that data members may get late.
      if (!isQuorateError(error, 'unimplemented')) throw error
    })
    const copy = decodeCopy(
      await core.at(source, requestOf(rpcKinds.clusterCopy, utf8Encode('{}')), timeoutMs),
    )
    const all = Array.from(copy.entries, ([name, value]) => ({ name, value, version: 0 }))
    return { isConfirmed: true, get: (name) => all.find((entry) => entry.name === name) }
  }

  stop(): void {
    this.#isStopped = true
    this.#options.core.stop()
    this.#isCopied.reject(new QuorateError('stopped', 'this member has stopped'))
  }

  async #run(): Promise<void> {
    const { core, time, logger } = this.#options
    while (!this.#isStopped) {
      try {
        if (await this.#copy()) this.#isCopied.resolve()
        else core.skip()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') {
          this.#isCopied.reject(error)
          return
        }
        logger.log('debug', 'cluster-not-copied', { cause: error.message })
      }
      await sleep(time, this.#tag === '' ? pollMs / 10 : pollMs)
    }
  }

  /** Returns false if the source is behind this node. */
  async #copy(): Promise<boolean> {
    const { node, catalog, core, self } = this.#options
    const { id, name, peerUrls } = self
    const body = utf8Encode(JSON.stringify({ known: this.#tag, id: formatId(id), name, peerUrls }))
    const request = requestOf(rpcKinds.clusterCopy, body)
    const { tag, entries } = decodeCopy(await core.once(request, pollTimeoutMs))
    if (tag !== '' && tag === this.#tag) return true
    const { members, removed } = decodeDataMembers(entries.get(dataMembersName))
    if (removed.includes(id)) {
      node.fail(removedError())
      return false
    }
    const position = positionOfCoreMembers(entries.get(membersEntryName))
    const own = catalog.get(membersEntryName)
    if (isBefore(position, positionOfCoreMembers(own?.value))) return false
    if (members.every((other) => other.id !== id)) {
      // Every stored copy lists this node. Before the first one, the source may merely be behind.
      if (own !== undefined) node.fail(forgottenError())
      return false
    }
    await this.#store(entries)
    this.#tag = tag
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
    // The entry `access` says which users this node has, so it follows them. The log position goes last: after a crash before
    // it, this copy counts as incomplete.
    const lastNames = [accessName, membersEntryName]
    changes.sort((one, other) => lastNames.indexOf(one.name) - lastNames.indexOf(other.name))
    for (let i = 0; i < changes.length; i += changesMax) {
      await catalog.commit(changes.slice(i, i + changesMax), {
        timeoutMs: changeTimeoutMs,
      })
    }
  }
}
