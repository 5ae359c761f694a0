import { type Disk, type Entropy, type Logger, randomU64, sleep, type Time } from '../../base/io/index.ts'
import {
  emptyBytes,
  equalBytes,
  formatId,
  isQuorateError,
  type NodeId,
  QuorateError,
  utf8Encode,
} from '../../base/util/index.ts'
import { clearForcedEnd, clearMark, type QuorateNode, readForcedEnd } from '../../replication/groups/index.ts'
import type { Catalog, CatalogChange, CatalogEntry } from '../catalog/index.ts'
import {
  askForCopy,
  forgottenOf,
  isBefore,
  type LogPosition,
  membersEntryName,
  type OfferedCopy,
  recoveryEntryName,
  unfedPrefix,
} from '../feed/index.ts'
import { PiecedRpc } from '../rpc/index.ts'
import { decodeCoreMembers } from './core-members.ts'
import {
  type DataMember,
  type DataMemberList,
  dataMembersName,
  decodeDataMembers,
  encodeDataMembers,
  withoutDataMember,
} from './data-members.ts'
import { decodeRecord, recordName } from './node-records.ts'
import { memberIn } from './role-processes.ts'

/**
 * After `--force-new-cluster`, the survivor adopts the newest copy of the catalog that a data node holds. With an older catalog
 * the cluster would delete newer topics, miss splits, and give the numbers of groups out again.
 *
 * It happens before the node starts anything beside group 0. So nothing acts on the older catalog, and no data node hears that
 * the other voters are removed. A mark in the directory makes every start repeat it until it is complete.
 *
 * Any data node may have the only newer copy, so all must answer. One that the operator calls lost is removed instead.
 */

export interface RecoveryOptions {
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly dataDirectory: string
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  /** Names or ids of data nodes that will never answer. */
  readonly lostNodes?: readonly string[] | undefined
}

type Entries = ReadonlyMap<string, CatalogEntry>

/** A data node that the survivor has never heard of dials it within this time. */
const listenMs = 3_500
const pauseMs = 500
const timeoutMs = 30_000
/** The limits of one catalog command. */
const changesMax = 1_000
const changeBytesMax = 4 * 1024 * 1024

/**
 * Does nothing unless a forced start is incomplete. It waits without a limit for the data nodes.
 * Errors: `data-wrong-cluster` if the old majority still runs; `no-leader`, after which the start must be repeated; `stopped`.
 */
export async function recoverCatalog(options: RecoveryOptions): Promise<void> {
  const { disk, dataDirectory, node, catalog, time } = options
  const end = await readForcedEnd(disk, dataDirectory)
  if (end === undefined) return
  // If this node is not the only voter, a crash has kept the force from taking effect, and this start has no flag.
  const { voters, outgoing } = node.raft.configuration
  if ([...voters, ...outgoing].join() !== `${node.group.nodeId}`)
    return await clearForcedEnd(disk, dataDirectory, end)
  await untilApplied(node)
  const own = byName(catalog.entries('').filter(({ name }) => !name.startsWith(unfedPrefix)))
  reach(node, [own])
  await sleep(time, listenMs)
  const { copies, chosen, lost } = await gather(options, own, end)
  if (copies.some(({ stamp }) => stamp.term >= node.group.term)) {
    // The feed and the outbox need a term above all that the data nodes have seen. Only another forced start gives one.
    await clearMark(disk, dataDirectory, 'new-cluster-forced')
    const text = 'the data nodes have seen a later term: start once more with --force-new-cluster'
    throw new QuorateError('no-leader', text)
  }
  if (chosen !== undefined || lost.length > 0) await adopt(options, { own, copies, chosen, lost })
  await clearForcedEnd(disk, dataDirectory, end)
}

interface Gathered {
  readonly copies: readonly OfferedCopy[]
  /** The copy to adopt. Undefined if the survivor has missed nothing. */
  readonly chosen: OfferedCopy | undefined
  readonly lost: readonly DataMember[]
}

/** Asks in rounds, until all data nodes of the newest catalog have answered in the same one. */
async function gather(options: RecoveryOptions, own: Entries, end: LogPosition): Promise<Gathered> {
  const { node, time, entropy, logger, lostNodes = [] } = options
  const rpc = new PiecedRpc(node.rpc, time, () => randomU64(entropy))
  const byDigest = new Map<bigint, Promise<readonly CatalogEntry[] | undefined>>()
  const offers = new Map<NodeId, OfferedCopy>()
  for (let lastMissing = ''; ; await sleep(time, pauseMs)) {
    await untilApplied(node)
    const { members } = node.peers.outside
    const asked = new Set([...members.map(({ id }) => id), ...node.peers.reportedPeers])
    const answered = new Set<NodeId>()
    await Promise.all(
      Array.from(asked, async (id) => {
        const offer = await askForCopy(rpc, id, byDigest)
        if (offer === undefined) return
        offers.set(id, offer)
        answered.add(id)
      }),
    )
    const copies = [...offers.values()]
    if (copies.some(({ hasCore }) => hasCore)) throw mistakeError()
    const chosen = choose(own, end, offers)
    const newest = chosen === undefined ? own : byName(chosen.entries)
    reach(node, [own, newest])
    const dataNodes = dataNodesIn(newest)
    const silent = dataNodes.filter(({ id }) => !answered.has(id))
    const isNamedLost = ({ id, name }: DataMember): boolean =>
      lostNodes.includes(name) || lostNodes.includes(formatId(id))
    // A role process is lost with its member, and the force removes all other voters.
    const isOrphan = ({ id }: DataMember): boolean => {
      const member = memberIn(decodeRecord(newest.get(recordName(id))?.value))
      if (member === undefined || member === node.group.nodeId) return false
      return !dataNodes.some((other) => other.id === member && !isNamedLost(other))
    }
    const isLost = (one: DataMember): boolean => asked.has(one.id) && (isNamedLost(one) || isOrphan(one))
    const missing = silent.flatMap((one) => (isLost(one) ? [] : [one.name])).join()
    if (silent.every(isLost)) return { copies, chosen, lost: silent }
    const advice = 'Start them. If their disks are lost for good, start this node again with --lost-nodes.'
    if (missing !== lastMissing) logger.log('warn', 'waiting-for-data-nodes', { nodes: missing, advice })
    lastMissing = missing
  }
}

/**
 * Returns the newest copy that has something which the survivor lacks. If the survivor has run on an old copy of its disk, its
 * log may end later all the same, and only the entries show what it lacks. A node that no catalog lists may be left over from
 * long ago, so its entries do not count.
 */
function choose(
  own: Entries,
  end: LogPosition,
  offers: ReadonlyMap<NodeId, OfferedCopy>,
): OfferedCopy | undefined {
  const core = { stamp: end, entries: [...own.values()] }
  const recovery = own.get(recoveryEntryName)?.value
  let chosen: OfferedCopy | undefined
  for (const [id, copy] of [...offers].sort(([, one], [, other]) =>
    isBefore(one.stamp, other.stamp) ? -1 : 1,
  )) {
    const isListed = dataNodesIn(chosen === undefined ? own : byName(chosen.entries)).some(
      (one) => one.id === id,
    )
    if (isBefore(end, copy.stamp) || (isListed && forgottenOf(copy, core, recovery) !== undefined))
      chosen = copy
  }
  return chosen
}

async function adopt(
  { node, catalog, logger }: RecoveryOptions,
  { own, copies, chosen, lost }: Gathered & { readonly own: Entries },
): Promise<void> {
  const newest = chosen === undefined ? own : byName(chosen.entries)
  const core = decodeCoreMembers(newest.get(membersEntryName)?.value ?? emptyBytes)
  await node.raiseClusterVersion(core.clusterVersion, { timeoutMs })
  const values = new Map<string, Uint8Array | undefined>()
  for (const name of own.keys()) if (!newest.has(name)) values.set(name, undefined)
  for (const { name, version, value } of newest.values()) {
    const known = own.get(name)
    if (known?.version !== version || !equalBytes(known.value, value)) values.set(name, value)
  }
  values.delete(membersEntryName)

  const listed = newest.get(dataMembersName)?.value
  const list = lost.reduce<DataMemberList>(
    (rest, { id }) => withoutDataMember(rest, id) ?? rest,
    decodeDataMembers(listed),
  )
  // Voters that joined after the survivor's log ends were not removed by the force. They are removed here, or their groups would
  // wait for them.
  const known = [node.group.nodeId, ...node.memberIds.removed, ...list.removed]
  const strangers = [...new Set([...core.ids, ...core.removed])].filter((id) => !known.includes(id))
  values.set(
    dataMembersName,
    encodeDataMembers({ ...list, removed: [...list.removed, ...strangers] }, listed),
  )
  for (const { id } of lost) values.set(recordName(id), undefined)
  let last: LogPosition = { term: 0, index: 0 }
  for (const { stamp } of copies) if (isBefore(last, stamp)) last = stamp
  if (chosen !== undefined)
    values.set(recoveryEntryName, utf8Encode(JSON.stringify({ term: last.term, index: last.index })))

  // A commit is repeated until its version is new: data nodes notice a change of an entry by its version, and the indexes of the
  // lost log are used again.
  const seen = new Set<string>()
  for (const entries of new Set(copies.map((copy) => copy.entries)))
    for (const { name, version } of entries) seen.add(`${version} ${name}`)
  for (const changes of inCommands(values)) {
    let version: number
    do version = await catalog.commit(changes, { timeoutMs })
    while (changes.some(({ name, value }) => value !== undefined && seen.has(`${version} ${name}`)))
  }
  logger.log('warn', 'catalog-recovered', {
    ...(chosen && { term: chosen.stamp.term, index: chosen.stamp.index }),
    changes: values.size,
    lost: lost.map(({ name }) => name).join(),
  })
}

function* inCommands(
  values: ReadonlyMap<string, Uint8Array | undefined>,
): Iterable<readonly CatalogChange[]> {
  let changes: CatalogChange[] = []
  let bytes = 0
  for (const [name, value] of values) {
    if (changes.length === changesMax || bytes > changeBytesMax) {
      yield changes
      changes = []
      bytes = 0
    }
    changes.push({ name, value, expected: undefined })
    bytes += name.length + (value?.length ?? 0)
  }
  yield changes
}

/** Resolves when the whole log of group 0 is applied, however long that takes. Error `stopped`. */
async function untilApplied(node: QuorateNode<unknown>): Promise<void> {
  for (;;) {
    try {
      return await node.group.readBarrier({ timeoutMs })
    } catch (error) {
      if (!isQuorateError(error, 'timeout', 'revision-wait-timeout', 'overloaded')) throw error
    }
  }
}

/** Connects to the data nodes of these catalogs. The last one says which were removed. */
function reach(node: QuorateNode<unknown>, catalogs: readonly Entries[]): void {
  const { removed } = decodeDataMembers(catalogs.at(-1)?.get(dataMembersName)?.value)
  const members = catalogs
    .flatMap(dataNodesIn)
    .flatMap((one) => (removed.includes(one.id) ? [] : [{ ...one, isInCore: false, isStanding: true }]))
  node.peers.reach({ members, removed })
}

/** Returns the data nodes with roles in a catalog. The others hold no groups, and offer no copy. */
function dataNodesIn(entries: Entries): readonly DataMember[] {
  const { members } = decodeDataMembers(entries.get(dataMembersName)?.value)
  return members.filter(({ id }) => (decodeRecord(entries.get(recordName(id))?.value).roles?.length ?? 0) > 0)
}

function byName(entries: readonly CatalogEntry[]): Entries {
  return new Map(entries.map((entry) => [entry.name, entry]))
}

function mistakeError(): QuorateError {
  return new QuorateError(
    'data-wrong-cluster',
    'a data node still reaches a majority of the old voters, so --force-new-cluster was a mistake. The cluster goes on ' +
      'without this member: remove it there, and add it again with an empty data directory.',
  )
}
