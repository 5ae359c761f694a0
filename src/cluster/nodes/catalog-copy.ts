import type { Logger } from '../../base/io/index.ts'
import { formatId, isQuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { accessName, rolePrefix, userPrefix } from '../auth/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import { arrayOf, idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'
import { membersEntryName } from '../feed/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import { encodeCoreMembers, withPosition } from './core-members.ts'
import { type DataMember, dataMembersName, isSameAddress } from './data-members.ts'
import { decodeRecord, recordPrefix } from './node-records.ts'
import type { NodeTable } from './node-table.ts'

/**
 * The catalog entries that a data member needs: nodes, users, and the placement of its data. Where one side lacks the feed, the
 * data member polls for them. A poll also tells the core its name and address.
 *
 * Format: docs/internals/formats/peers.md.
 */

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
      value: withPosition(encodeCoreMembers(options.nodes.core), position),
    }
    const copied = catalog.entries('').filter((entry) => isCopied(entry.name, options) && isNeeded(entry))
    const entries = [core, ...copied].map(({ name, value }) => [name, utf8Decode(value)])
    return utf8Encode(JSON.stringify({ tag, entries }))
  })
}

/** `known` is the tag of the copy that the caller has. */
export function encodePoll(known: string, { id, name, peerUrls }: DataMember): Uint8Array {
  const body = utf8Encode(JSON.stringify({ known, id: formatId(id), name, peerUrls }))
  return requestOf(rpcKinds.clusterCopy, body)
}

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

export function isCopied(name: string, { copiedEntries }: CopyOptions): boolean {
  return (
    [accessName, dataMembersName, ...copiedEntries].includes(name) ||
    [userPrefix, rolePrefix, recordPrefix].some((prefix) => name.startsWith(prefix))
  )
}

/** Of the nodes' records, a data member needs those of role processes, which it must not count as members. */
export function isNeeded({ name, value }: Pick<CatalogEntry, 'name' | 'value'>): boolean {
  return !name.startsWith(recordPrefix) || decodeRecord(value).partOf !== undefined
}

/** A data member can restart with another name or address. */
function updateMember({ nodes, logger }: SourceOptions, caller: DataMember): void {
  const known = nodes.dataMember(caller.id)
  if (known === undefined || isSameAddress(known, caller)) return
  nodes.admit({ ...caller, isChecked: false }).catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    logger.log('warn', 'data-member-not-updated', { member: known.id, cause: error.message })
  })
}
