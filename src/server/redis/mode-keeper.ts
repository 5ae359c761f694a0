import { type Disk, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { callNode } from '../../cluster/rpc/index.ts'
import type { RedisData } from '../../redis-leaderless/service/index.ts'
import { clearMark, hasMark, localGroupFirst, setMark } from '../../replication/groups/index.ts'
import {
  contradictionOf,
  type Fence,
  fenceAtStart,
  type ModeRecord,
  type ModeRequest,
  type ModeResponse,
  mayLiftFence,
  modeRecordName,
  type RedisMode,
} from '../redis-mode/index.ts'
import { askAboutMode, readRecord, recordMsMax } from './mode-calls.ts'
import { decideMode, respondToSurvey, type SurveyOptions } from './mode-survey.ts'

interface ModeKeeperOptions extends SurveyOptions {
  readonly isOutsideCore: boolean
  /** A role process stays fenced, because its member's always-writable data is in the main process. */
  readonly isRoleProcess: boolean
  readonly disk: Disk
  readonly dataDirectory: string
  readonly time: Time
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
const [pollMsMin, pollMsMax] = [20, 500]
/** How long adding a member waits for a conversion. etcd's tools wait five seconds for the whole addition. */
const growthMsMax = 4_000
/** A waiting conversion is logged after a delay, because members rarely start together, and then at this interval. */
const [logDelayMs, logIntervalMs] = [5_000, 10 * 60_000]

/** Follows the mode of database 0 on this node: its fence, its part in an attempt, and the conversion that it asks for. */
export class ModeKeeper {
  /** Whether database 0 is consistent. It never becomes false again. */
  isConsistent = false
  fence: Fence
  isStopped = false
  /** Each is called when `isConsistent`, `fence`, `isStopped` or the record has changed. */
  readonly listeners: Set<() => void> = new Set()
  readonly #options: ModeKeeperOptions
  readonly #stopFollowing: () => void
  readonly #isNew: boolean
  #hasMark: boolean
  /** Counts the rounds, so that a read which began before one lifts no fence. */
  #roundCount = 0
  /** The changes of the fence happen one after the other. */
  #queue: Promise<unknown> = Promise.resolve()
  #nextLogMs: number
  #progress = 'begins'
  #isRunning = false

  constructor(options: ModeKeeperOptions, marks: StartMarks) {
    const { redisMode: flag, node, catalog, time } = options
    this.#options = options
    this.#hasMark = marks.hasMark
    this.#isNew = marks.isNew
    this.#nextLogMs = time.monotonicMs() + logDelayMs
    // The catalog of a data member lists that node, so it shows every attempt that may have missed it.
    const hasJoined = options.isOutsideCore ? this.#record.isConverting === true : node.hasJoined
    this.fence = options.isRoleProcess
      ? 'all'
      : fenceAtStart({ ...marks, flag, hasJoined, hasRecord: this.#hasRecord })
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

  /**
   * Stores the fence on disk, and returns whether the replica must open frozen. It must resolve before the replica is opened,
   * after which the node does not count as new.
   */
  async keepFence(): Promise<boolean> {
    if (this.fence !== 'none') await this.#setMark()
    return this.fence !== 'none' || this.isConsistent
  }

  /** What the conversion does or waits for, if this node takes part in one or asks for one. */
  get conversion(): string | undefined {
    if (this.isConsistent || !this.#hasRecord) return undefined
    if (!this.#wantsConversion && this.#record.isConverting !== true) return undefined
    return `the conversion of Redis database 0 to the consistent mode ${this.#progress}`
  }

  /** Why requests wait at the fence. */
  get fenceCause(): string {
    if (this.conversion !== undefined) return this.conversion
    return this.#options.isRoleProcess && this.#hasRecord
      ? 'Redis database 0 is always writable: restart this node, so that its main process gets the Redis port'
      : 'this node cannot learn the mode of Redis database 0 from a majority'
  }

  /** The cluster may be new, and this node holds the requests of its clients until the cluster has a record. */
  get isUndecided(): boolean {
    return !this.isConsistent && !this.#hasRecord && this.fence === 'all'
  }

  /** This node is the only member, and asks for a conversion. */
  get convertsAlone(): boolean {
    return (
      this.#wantsConversion &&
      !this.#options.isRoleProcess &&
      this.#options.nodes.listMembers().ids.length === 1
    )
  }

  /** Why the flag contradicts the record, if it does. This node may have learnt the record only after its start. */
  get contradiction(): string | undefined {
    return contradictionOf(this.#options.redisMode, this.#record)
  }

  /** Resolves when a node may be added without freezing lists and streams. Error: `cluster-unhealthy`. */
  async beforeGrowth(): Promise<void> {
    if (this.#options.nodes.listMembers().ids.length > 1) return
    await this.until(() => !this.#wantsConversion, growthMsMax)
    if (this.conversion === undefined) return
    const advice = 'Try again later, or restart with --redis-mode always-writable to add the member anyway'
    const cause = 'a second member would freeze its lists and streams'
    throw new QuorateError('cluster-unhealthy', `${this.conversion}. Without it, ${cause}. ${advice}`)
  }

  /** Resolves when the condition holds after a change of the record or the fence, after `timeoutMs`, or at the stop. */
  async until(isReached: () => boolean, timeoutMs: number): Promise<void> {
    if (this.isStopped || isReached()) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const look = (): void => (this.isStopped || isReached() ? resolve() : undefined)
    const timer = this.#options.time.startTimer(timeoutMs, resolve)
    this.listeners.add(look)
    await promise
    this.listeners.delete(look)
    timer.cancel()
  }

  /** Handles `askAboutMode`. Its errors are QuorateErrors. */
  async respond(request: ModeRequest): Promise<ModeResponse> {
    const { redisMode: flag, replica, convert } = this.#options
    if (request === 'read') return { record: await this.#readLinearizable() }
    if (request === 'convert' || request === 'attempt')
      return { progress: await convert(request === 'convert') }
    if (request === 'survey')
      return respondToSurvey(this.#options, { isNew: this.#isNew, isFenced: this.fence === 'all' })
    const data = await replica.open()
    // A node that restarts with the other flag during an attempt ends it.
    if (flag === 'always-writable') return { flag }
    this.#roundCount++
    return this.#inTurn(() => this.#takePart(request, data))
  }

  /** Each round includes the earlier ones, because the node may have restarted. */
  async #takePart(
    round: Exclude<ModeRequest, 'read' | 'convert' | 'attempt' | 'survey'>,
    data: RedisData,
  ): Promise<ModeResponse> {
    // The old data is dropped after the flip, and any node may be the only survivor.
    if (round === 'seal') await this.#options.catchUp()
    if (round === 'seal' || this.fence === 'none') this.#setFence(round === 'seal' ? 'all' : 'writes')
    this.#wake()
    await this.#setMark()
    if (round !== 'pause') await data.fence.freeze()
    if (round !== 'settle') return {}
    await data.fence.settle()
    return { isEmpty: data.store.data.isEmpty }
  }

  get #record(): ModeRecord {
    return readRecord(this.#options.catalog).record
  }

  get #hasRecord(): boolean {
    return this.#options.catalog.get(modeRecordName) !== undefined
  }

  /** Takes the mode from a record. The fence's mark stays after a flip: after a restart, the local catalog can be behind. */
  #follow({ mode }: ModeRecord): void {
    if (this.isConsistent) return
    this.isConsistent = mode === 'consistent'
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

  /** Without a recorded mode, the core nodes ask for the default. */
  get #wantsConversion(): boolean {
    const { redisMode: flag, isOutsideCore } = this.#options
    return (
      !this.isConsistent && (flag === 'consistent' || (this.#record.mode === undefined && !isOutsideCore))
    )
  }

  get #hasWork(): boolean {
    if (this.isStopped || this.isConsistent || this.#options.isRoleProcess) return false
    return this.#wantsConversion || this.fence !== 'none'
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
    const { node, isOutsideCore } = this.#options
    const roundCount = this.#roundCount
    // Once this node is published in the cluster, every later attempt includes it.
    if (!isOutsideCore) await node.published({ timeoutMs: recordMsMax })
    const { record } = await this.#askCore('read')
    this.#follow(record ?? {})
    if (this.isConsistent) return
    if (this.fence !== 'none') await this.#inTurn(() => this.#liftFence(record, roundCount))
    // A running attempt is always requested again, because the leader that began it may be gone.
    if (record?.isConverting !== true) {
      if (!this.#wantsConversion) return
      // The core nodes make the first record.
      if (isOutsideCore && record === undefined) return
      const outcome = isOutsideCore ? { obstacle: undefined } : await decideMode(this.#options)
      if (outcome === 'decided' || this.isConsistent) return
      if (outcome.obstacle !== undefined) return this.#waitFor(outcome.obstacle)
    }
    this.#progress = (await this.#askCore('convert')).progress ?? this.#progress
  }

  #waitFor(obstacle: string): void {
    const { time, logger } = this.#options
    this.#progress = `waits, because ${obstacle}`
    if (!this.#hasRecord || time.monotonicMs() < this.#nextLogMs) return
    this.#nextLogMs = time.monotonicMs() + logIntervalMs
    logger.log('warn', 'redis-conversion-waits', { cause: obstacle })
  }

  async #liftFence(record: ModeRecord | undefined, roundCount: number): Promise<void> {
    const { redisMode: flag, replica, disk, dataDirectory } = this.#options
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
    const { nodes, rpc, isOutsideCore } = this.#options
    if (!isOutsideCore) return this.respond(request)
    const core: readonly NodeId[] = nodes.all().flatMap(({ id, role }) => (role === 'data' ? [] : [id]))
    let failure: unknown = new QuorateError('no-leader', 'no member with a vote is known')
    for (const id of core) {
      try {
        return await callNode(rpc, id, askAboutMode, request, recordMsMax)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        failure = error
      }
    }
    throw failure
  }

  #readLinearizable(): Promise<ModeRecord | undefined> {
    const { catalog } = this.#options
    return catalog.update(recordMsMax, () => ({
      changes: [],
      value: this.#hasRecord ? this.#record : undefined,
    }))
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
