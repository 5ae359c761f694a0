import { type Disk, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { type NodeRpc, rpcHeaderBytes } from '../../cluster/rpc/index.ts'
import type { LazyReplica, RedisData } from '../../redis-leaderless/service/index.ts'
import {
  clearMark,
  hasMark,
  localGroupFirst,
  type QuorateNode,
  setMark,
} from '../../replication/groups/index.ts'
import {
  contradictionOf,
  convertsBeforeGrowth,
  decodeModeRequest,
  encodeModeMessage,
  encodeModeRecord,
  type Fence,
  fenceAtStart,
  type ModeRecord,
  type ModeRequest,
  type ModeResponse,
  mayLiftFence,
  modeRecordName,
  type RedisMode,
} from '../redis-mode/index.ts'
import { askNode, readRecord, recordMsMax } from './mode-calls.ts'

interface ModeKeeperOptions {
  readonly flag: RedisMode | undefined
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'listMembers' | 'all'>
  readonly rpc: NodeRpc
  readonly isDataMember: boolean
  readonly disk: Disk
  readonly dataDirectory: string
  readonly time: Time
  readonly logger: Logger
  /** The local replica of the always-writable database. */
  readonly replica: Pick<LazyReplica, 'opening' | 'open'>
  /** On a core node: passes a request for an attempt to the leader of the consistent databases, and returns its progress. */
  convert(mayPassOn: boolean): Promise<string>
  /** Resolves when this node's replica of the consistent databases has all that is committed. */
  catchUp(): Promise<void>
}

/** What the data directory says at the start: see `fenceAtStart`. */
export interface StartMarks {
  readonly hasMark: boolean
  readonly isNew: boolean
}

const mark = 'redis-fenced'
/** The first build that knows the mark. */
const fenceVersion = 4
const [pollMsMin, pollMsMax] = [20, 500]
/** etcd's tools wait five seconds for the whole addition of a member. */
const growthMsMax = 4_000

/** Follows the mode of database 0 on this node: its fence, its part in an attempt, and what its flag asks for. */
export class ModeKeeper {
  /** It never becomes false again. */
  isConsistent = false
  fence: Fence
  isStopped = false
  /** Each is called when one of these has changed. */
  readonly listeners: Set<() => void> = new Set()
  readonly #options: ModeKeeperOptions
  readonly #stopFollowing: () => void
  #hasMark: boolean
  /** Counts the rounds, so that a read which began before one lifts no fence. */
  #roundCount = 0
  /** The changes of the fence happen one after the other. */
  #queue: Promise<unknown> = Promise.resolve()
  #isWanted: boolean
  #progress = 'begins'
  #isRunning = false

  constructor(options: ModeKeeperOptions, marks: StartMarks) {
    const { flag, node, catalog } = options
    this.#options = options
    this.#hasMark = marks.hasMark
    this.#isWanted = flag === 'consistent'
    // The catalog of a data member lists that node, so it shows every attempt that may have missed it.
    const hasJoined = options.isDataMember ? this.#record.isConverting === true : node.hasJoined
    this.fence = fenceAtStart({ ...marks, flag, hasJoined })
    this.isConsistent = this.#record.mode === 'consistent'
    this.#stopFollowing = catalog.onChange((names) => {
      if (names === undefined || names.has(modeRecordName)) this.#follow(this.#record)
    })
  }

  /** Call it when the node handles RPCs. */
  start(): void {
    this.#wake()
  }

  stop(): void {
    this.isStopped = true
    this.#stopFollowing()
    for (const listener of this.listeners) listener()
  }

  /** Must resolve before the replica is opened, after which the node no longer counts as new. True: the replica opens frozen. */
  async keepFence(): Promise<boolean> {
    if (this.fence !== 'none') await this.#setMark()
    return this.fence !== 'none' || this.isConsistent
  }

  /** What the conversion does or waits for, if this node takes part in one or asks for one. */
  get conversion(): string | undefined {
    if (this.isConsistent || !(this.#isWanted || this.#record.isConverting === true)) return undefined
    return `the conversion of Redis database 0 to the consistent mode ${this.#progress}`
  }

  /** The flag contradicts a record that this node has learnt after its start. */
  get contradiction(): string | undefined {
    return contradictionOf(this.#options.flag, this.#record)
  }

  /** Resolves when a node may be added without freezing lists and streams. Error: `cluster-unhealthy`. */
  async beforeGrowth(): Promise<void> {
    const { flag, nodes, replica, time, logger } = this.#options
    const isAlone = nodes.listMembers().ids.length === 1
    if (!isAlone || this.isConsistent) return
    const usesQueues = (await (await replica.opening)?.fence.usesQueues()) === true
    if (!convertsBeforeGrowth(this.#record, { flag, isAlone, usesQueues })) return
    const cause = 'a second member would freeze its lists and streams'
    if (!this.#isWanted) logger.log('warn', 'redis-conversion-needed', { cause })
    this.#isWanted = true
    this.#wake()
    const endMs = time.monotonicMs() + growthMsMax
    while (!this.isConsistent && time.monotonicMs() < endMs) await sleep(time, pollMsMin)
    if (this.conversion === undefined) return
    const advice = 'Try again later, or restart with --redis-mode always-writable to add the member anyway'
    throw new QuorateError('cluster-unhealthy', `${this.conversion}. Without it, ${cause}. ${advice}`)
  }

  /** Handles an RPC. Its errors are QuorateErrors. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    return encodeModeMessage(await this.#respond(decodeModeRequest(bytes.subarray(rpcHeaderBytes))))
  }

  async #respond(request: ModeRequest): Promise<ModeResponse> {
    const { flag, replica, convert } = this.#options
    if (request === 'read') return { record: await this.#readLinearizable() }
    if (request === 'convert' || request === 'attempt')
      return { progress: await convert(request === 'convert') }
    const data = await replica.open()
    // A node that restarts with the other flag during an attempt ends it.
    if (request === 'survey' || flag === 'always-writable') return { flag, isLoading: data.isLoading() }
    this.#roundCount++
    return this.#inTurn(() => this.#takePart(request, data))
  }

  /** Each round includes the earlier ones, because the node may have restarted. */
  async #takePart(
    round: Exclude<ModeRequest, 'read' | 'convert' | 'attempt' | 'survey'>,
    data: RedisData,
  ): Promise<ModeResponse> {
    const { node, isDataMember } = this.#options
    // The old data is dropped after the flip, and any node may be the only survivor.
    if (round === 'seal') await this.#options.catchUp()
    if (round === 'seal' || this.fence === 'none') this.#setFence(round === 'seal' ? 'all' : 'writes')
    this.#wake()
    // The group 0 of a data member is its own, so the cluster version does not keep an older build from ignoring the mark.
    if (isDataMember) await node.raiseClusterVersion(fenceVersion, { timeoutMs: recordMsMax })
    await this.#setMark()
    if (round !== 'pause') await data.fence.freeze()
    if (round !== 'settle') return {}
    await data.fence.settle()
    return { isEmpty: data.store.data.isEmpty }
  }

  get #record(): ModeRecord {
    return readRecord(this.#options.catalog).record
  }

  /** The mark stays: after a restart, the local catalog can be behind. */
  #follow({ mode }: ModeRecord): void {
    if (mode !== 'consistent' || this.isConsistent) return
    this.isConsistent = true
    for (const listener of this.listeners) listener()
  }

  #setFence(fence: Fence): void {
    this.fence = fence
    for (const listener of this.listeners) listener()
  }

  async #setMark(): Promise<void> {
    if (!this.#hasMark) await setMark(this.#options.disk, this.#options.dataDirectory, mark)
    this.#hasMark = true
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(work)
    this.#queue = result.catch(() => undefined)
    return result
  }

  get #hasWork(): boolean {
    const isUnrecorded = this.#options.flag === 'always-writable' && this.#record.mode === undefined
    return !this.isStopped && !this.isConsistent && (this.#isWanted || this.fence !== 'none' || isUnrecorded)
  }

  #wake(): void {
    if (!this.#isRunning) this.#run().catch((error: unknown) => this.#options.node.fail(error))
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let pollMs = pollMsMin; this.#hasWork; pollMs = Math.min(1.5 * pollMs, pollMsMax)) {
      try {
        await this.#step()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        this.#progress = `waits: ${error.message}`
      }
      if (this.#hasWork) await sleep(this.#options.time, pollMs)
    }
    this.#isRunning = false
  }

  async #step(): Promise<void> {
    const { flag, node, catalog, isDataMember } = this.#options
    const roundCount = this.#roundCount
    // From then on, every later attempt knows this node.
    if (!isDataMember) await node.published({ timeoutMs: recordMsMax })
    const { record = { isConverting: true } } = await this.#askCore('read')
    this.#follow(record)
    if (this.isConsistent) return
    if (this.fence !== 'none') await this.#inTurn(() => this.#liftFence(record, roundCount))
    // The leader that began the attempt may be gone.
    if (this.#isWanted || record.isConverting === true) {
      this.#progress = (await this.#askCore('convert')).progress ?? this.#progress
    } else if (flag === 'always-writable' && !isDataMember) {
      await catalog.update(recordMsMax, () => {
        const { record: now, version: expected } = readRecord(catalog)
        const change = { name: modeRecordName, value: encodeModeRecord({ mode: flag }), expected }
        return { changes: now.mode === undefined && !now.isConverting ? [change] : [], value: undefined }
      })
    }
  }

  async #liftFence(record: ModeRecord, roundCount: number): Promise<void> {
    const { flag, replica, disk, dataDirectory } = this.#options
    const opening = replica.opening
    const data = await opening
    if (roundCount !== this.#roundCount || opening !== replica.opening || this.isConsistent) return
    if (!mayLiftFence(record, { flag, isEmpty: data?.store.data.isEmpty ?? true })) return
    data?.fence.thaw()
    this.#setFence('none')
    if (!this.#hasMark) return
    this.#hasMark = false
    await clearMark(disk, dataDirectory, mark)
  }

  /** A data member asks the core nodes in turn. */
  async #askCore(request: 'read' | 'convert'): Promise<ModeResponse> {
    const { nodes, rpc, isDataMember } = this.#options
    if (!isDataMember) return this.#respond(request)
    const core: readonly NodeId[] = nodes.all().flatMap(({ id, role }) => (role === 'data' ? [] : [id]))
    let failure: unknown = new QuorateError('no-leader', 'no member with a vote is known')
    for (const id of core) {
      try {
        return await askNode(rpc, id, request, recordMsMax)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        failure = error
      }
    }
    throw failure
  }

  #readLinearizable(): Promise<ModeRecord> {
    const { catalog } = this.#options
    return catalog.update(recordMsMax, () => ({ changes: [], value: this.#record }))
  }
}

/** Errors: those of the disk. */
export async function readMarks({
  node,
  disk,
  dataDirectory,
}: Pick<ModeKeeperOptions, 'node' | 'disk' | 'dataDirectory'>): Promise<StartMarks> {
  return { isNew: !hasOldLog(node), hasMark: await hasMark(disk, dataDirectory, mark) }
}

/** Whether an earlier run of this node has opened the always-writable database. */
export function hasOldLog(node: ModeKeeperOptions['node']): boolean {
  return node.log.recovered.some(({ group }) => group === localGroupFirst)
}

/** Error `flag-invalid`: the flag contradicts the record, as far as this node has it. */
export function checkRedisMode(flag: RedisMode | undefined, catalog: Catalog): void {
  const contradiction = contradictionOf(flag, readRecord(catalog).record)
  if (contradiction !== undefined) throw new QuorateError('flag-invalid', contradiction)
}
