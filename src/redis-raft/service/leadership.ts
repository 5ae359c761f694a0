import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import {
  assert,
  emptyBytes,
  finish,
  isQuorateError,
  present,
  type Steps,
  stepsOf,
} from '../../base/util/index.ts'
import { type Reply, sizeOfReply } from '../../redis/codec/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import {
  isReady,
  type RedisServer,
  type Replies,
  type Request,
  type ServerState,
  type StandIn,
} from '../../redis/server/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { type CallResult, LeaderClock, type RedisMachine, type Speculation } from '../log/index.ts'
import { type Call, hasMissedSplit, mayBlock, mayWrite, type Outcome, waitMsMax, whileValid } from './call.ts'
import { encodeReplies } from './messages.ts'
import type { Replica } from './replica.ts'
import { type RollCall, RollCalls, type RollCallsOptions } from './roll-calls.ts'
import { type Fate, UnitWriter } from './unit-writer.ts'
import { mayWake } from './waking.ts'

export interface LeadershipOptions {
  readonly group: Group<void>
  readonly machine: RedisMachine
  readonly replica: Replica
  readonly server: RedisServer
  readonly time: Time
  readonly logger: Logger
  readonly partBytesMax: number
  /** See `lagBehind`. */
  readonly lagMs: number
  readonly askForRoll: RollCallsOptions['ask']
}

/** Names a forwarded call in the log. */
export type CallId = Omit<CallResult, 'replies'>

/** A call at the leader. */
interface Execution<Result> {
  readonly call: Call
  readonly standIn: StandIn
  /** Only a forwarded call has one. */
  readonly id?: CallId
  /** One that has begun after the call arrived. */
  readonly rollCall?: RollCall
  /** Turns the replies into the result, in the task of their effects. */
  conclude(replies: readonly Reply[], hasEffects: boolean): Result | Steps<Result>
}

/** The rest of a pipeline waits for the next call after this time, so that other clients get their turn. */
const callMsMax = 20
/** With larger replies, a forwarded write whose leader fails before it responds ends in OUTCOMEUNKNOWN. */
const loggedRepliesBytesMax = 256 * 1024
/** Replies up to this size are encoded at once, even if the log does not need them. */
const earlyRepliesBytesMax = 16 * 1024
const expiredCountMax = 200
const replicasPollMs = 10
const commandFailed: Reply = {
  error:
    'OUTCOMEUNKNOWN A command has failed at the leader, whose log has the cause. It may have taken effect in part.',
}

/** One term of this node as the leader: it executes calls, and holds their replies back until they are safe. */
export class Leadership implements Speculation {
  readonly term: number
  /** For the stand-ins of this term. */
  readonly server: ServerState
  isEnded = false
  readonly #options: LeadershipOptions
  readonly #writer: UnitWriter
  readonly #clock: LeaderClock
  readonly #rollCalls: RollCalls
  /** Each ends a blocked call. */
  readonly #blocked = new Set<() => void>()
  #isSweeping = false

  constructor(options: LeadershipOptions) {
    const { group, machine, replica, time, lagMs } = options
    this.#options = options
    this.term = group.term
    this.#clock = new LeaderClock({ loggedMs: machine.timeMs, lagMs, wallMs: time.wallMs() })
    const nowMs = (): number => this.#clock.read(time.wallMs())
    const betweenCommands = (work: () => void): unknown => this.server.turns.run(work)
    const writer = new UnitWriter({ ...options, dataset: replica.dataset, nowMs, betweenCommands })
    this.#writer = writer
    const servePostponed = (rollCall: RollCall): void =>
      void this.#inTask(this.#rollCalls.during(rollCall, this.#servePostponed()))
    this.#rollCalls = new RollCalls({ time, ask: options.askForRoll, servePostponed })
    this.server = options.server.stateOn({
      databaseOf: replica.databases(),
      watch: () => replica.dataset.watch(nowMs),
      announce: (kind, strings) => writer.add({ notice: { kind, strings } }),
      writtenBytes: () => writer.openBytes,
      slotKeys: replica.dataset,
      peers: {
        isAlone: () => group.isOnlyVoter,
        isSharded: () => false,
        isLoading: () => false,
        broadcast: () => undefined,
        waitForReplicas: (...args) => this.#waitForReplicas(...args),
      },
    })
  }

  /** Raft may depose this node before the next tick ends the term here. */
  get isCurrent(): boolean {
    const { group } = this.#options
    return !this.isEnded && group.term === this.term && group.leader === group.nodeId
  }

  /** Runs a call of a client of this node. */
  execute(call: Call, standIn: StandIn): Outcome<readonly Reply[]> | Promise<Outcome<readonly Reply[]>> {
    return this.#execute({ call, standIn, conclude: (replies) => replies })
  }

  /** Runs quick requests of a client of this node: see `ConsistentStore.executeQuick`. */
  executeQuick(
    requests: readonly Request[],
    caller: Pick<Call, 'databaseNumber' | 'name'>,
    standIn: StandIn,
    later: (outcome: Outcome<readonly Reply[]>) => void,
  ): readonly Reply[] | 'later' | undefined {
    if (this.#writer.isBehind) return undefined
    const before = this.#writer.openBytes
    this.#setTime()
    if (requests.length > 1)
      this.#options.replica.dataset.prefetch(caller.databaseNumber, requests.map(firstKeyOf))
    let replies: readonly Reply[] | undefined
    try {
      replies = standIn.runQuick(requests, caller)
    } catch (error) {
      replies = this.#failed(error, standIn.client.link.remote, requests)
    }
    if (replies === undefined) return undefined
    return this.#isSafe(replies, this.#writer.openBytes > before, later) ? replies : 'later'
  }

  /**
   * Runs a call of another node. The result is its encoded replies. Large ones are encoded when they may leave: until then, the
   * replies of many calls can share one string.
   */
  async executeForwarded(call: Call, standIn: StandIn, id: CallId): Promise<Outcome<Uint8Array>> {
    const outcome = await this.#execute({
      call,
      standIn,
      id,
      conclude: (replies, hasEffects) => this.#encode(replies, call, hasEffects ? id : undefined),
    })
    if (typeof outcome === 'string' || outcome instanceof Uint8Array) return outcome
    return await this.server.turns.run(() => encodeReplies(outcome, call))
  }

  /** Encodes short replies at once, and logs the result of a call with effects. */
  *#encode(replies: readonly Reply[], call: Call, id?: CallId): Steps<Uint8Array | readonly Reply[]> {
    // The estimate is too high for short items.
    const sizeMax =
      id !== undefined && !this.#writer.isBehind ? 4 * loggedRepliesBytesMax : earlyRepliesBytesMax
    const bytes = sizeOfReply(replies, sizeMax) > sizeMax ? undefined : yield* encodeReplies(replies, call)
    const logged = bytes !== undefined && bytes.length <= loggedRepliesBytesMax ? bytes : emptyBytes
    if (id !== undefined) this.#writer.add({ result: { ...id, replies: logged } })
    return logged === bytes ? bytes : replies
  }

  /** Changes the data for this node itself. Resolves with true when that is committed. */
  async change(work: (dataset: Dataset) => undefined | Steps<void>): Promise<boolean> {
    if (this.#writer.isBehind && !(await this.barrier())) return false
    return (await this.#inTask(this.#change(work))) === true
  }

  *#change(
    work: (dataset: Dataset) => undefined | Steps<void>,
  ): Steps<Outcome<true> | Promise<Outcome<true>>> {
    this.#setTime()
    yield* stepsOf(work(this.#options.replica.dataset))
    yield* this.server.blocking.serve()
    return this.#whenSafe(true, true)
  }

  /** Evicts a key of a shard, perhaps for a write to another one. Call it in a task. */
  *evict(key: string): Steps<void> {
    this.#setTime()
    yield* this.#options.replica.measured.evict(0, key)
    this.#writer.flush()
  }

  /** Resolves with true when all effects so far are committed, and this node has still led. */
  async barrier(): Promise<boolean> {
    return (await this.server.turns.run(() => this.#whenSafe(true, false))) === true
  }

  tick(): void {
    if (!this.isCurrent) this.end()
    this.#writer.tick(this.#options.time.monotonicMs())
    if (!this.isEnded && !this.#isSweeping) void this.#sweep()
  }

  /** The effects stay in the dataset until the log shows their fate. */
  end(): void {
    this.isEnded = true
    this.#writer.end()
    for (const abandon of this.#blocked) abandon()
  }

  get unitCount(): number {
    return this.#writer.unitCount
  }

  committed(): void {
    this.#writer.committed()
  }

  rollBack(isLost: boolean): void {
    this.end()
    this.#writer.rollBack(isLost ? 'lost' : 'unknown')
  }

  #execute<Result>(execution: Execution<Result>): Outcome<Result> | Promise<Outcome<Result>> {
    const { call, rollCall } = execution
    // A count of subscribers would be too low while the other nodes are still registering theirs.
    const counted = this.server.publisher.shared?.whenCounted()
    if (counted !== undefined && mayCountSubscribers(call))
      return counted.then(() => (this.isCurrent ? this.#execute(execution) : 'retry'))
    const steps = this.#run(execution)
    const outcome = this.#inTask(rollCall === undefined ? steps : this.#rollCalls.during(rollCall, steps))
    return outcome as Outcome<Result> | Promise<Outcome<Result>>
  }

  /** A rollback may take the data from under a paused command. Its effects are in no log then. */
  #inTask<Result>(steps: Steps<Result>): Result | 'retry' | Promise<Awaited<Result> | 'retry'> {
    return this.server.turns.run(() => whileValid(steps, () => this.isCurrent))
  }

  *#run<Result>(execution: Execution<Result>): Steps<Outcome<Result> | Promise<Outcome<Result>>> {
    const { call, standIn, conclude } = execution
    if (hasMissedSplit(call, this.#options.machine)) return 'retry'
    // Only in the task is it known what the calls before this one have written.
    if (this.#writer.isBehind)
      return Promise.resolve(this.#whenSafe(true, false)).then((outcome) =>
        outcome === true ? this.#execute(execution) : 'retry',
      )
    if (call.isResumed && mayWrite(call)) {
      // Elements that have arrived since its last attempt are for the client only if it is still there.
      const { id, rollCall } = execution
      if (standIn.client.hasLeft || (id !== undefined && rollCall?.absent.has(id.run) === true))
        return 'retry'
      if (id !== undefined && rollCall === undefined) {
        const strikeOff = this.#enrol(standIn, id)
        this.#rollCalls.owe()
        return this.#afterRollCall(execution, strikeOff)
      }
    }
    // Writes can overtake a pop that waits for a roll call, and add elements after its client has gone.
    if (execution.rollCall !== undefined && standIn.client.hasLeft && mayBlock(call) && mayWrite(call))
      return 'retry'
    if (this.#needsRollCall(execution)) return this.#afterRollCall(execution)
    const before = this.#writer.openBytes
    const replies = yield* this.#repliesOf(call, standIn)
    if (!isReady(replies)) {
      this.#writer.flush()
      return this.#whenUnblocked(execution, replies)
    }
    // A script that has run so long may have cost this node its leadership. A retry would do the same to the next leader.
    if (replies.length === 1 && replies[0] === this.server.scripts.lastAbort) {
      this.#writer.flush()
      return yield* stepsOf(conclude(replies, false))
    }
    assert(
      replies.length > 0 && replies.length <= call.batches.length,
      'a call has the replies of its first batches',
    )
    const hasEffects = this.#writer.openBytes > before
    return this.#whenSafe(yield* stepsOf(conclude(replies, hasEffects)), hasEffects)
  }

  /** Also if all blocked clients are on this node: it may read a request before an end of a connection that came first. */
  #needsRollCall({ call, rollCall }: Execution<unknown>): boolean {
    const { blocking } = this.server
    if (rollCall !== undefined) return false
    if (this.#rollCalls.isOwed) return mayWrite(call)
    return blocking.keyCount > 0 && mayWake(call, (number, key) => blocking.awaits(number, key))
  }

  #afterRollCall<Result>(execution: Execution<Result>, ended?: () => void): Promise<Outcome<Result>> {
    return new Promise((resolve) =>
      this.#rollCalls.hold((rollCall) => {
        ended?.()
        resolve(this.#execute({ ...execution, rollCall }))
      }),
    )
  }

  *#servePostponed(): Steps<void> {
    const { blocking } = this.server
    blocking.resume()
    if (!blocking.isDue) return
    this.#setTime()
    yield* blocking.serve()
    this.#writer.flush()
  }

  *#repliesOf(call: Call, standIn: StandIn): Steps<Replies> {
    const startMs = this.#setTime()
    const keys = call.batches.length > 1 ? call.batches.map(({ requests }) => firstKeyOf(requests[0])) : []
    if (keys.length > 0) this.#options.replica.dataset.prefetch(call.databaseNumber, keys)
    const goesOn = (): boolean => !this.#writer.isBehind && Math.abs(this.#setTime() - startMs) < callMsMax
    try {
      return yield* standIn.run(call, goesOn)
    } catch (error) {
      return this.#failed(error, call.remote, call.batches)
    }
  }

  /** An exception must not stop the node: the call would be retried at each next leader, and stop them all. */
  #failed(error: unknown, remote: string, items: readonly unknown[]): readonly Reply[] {
    this.#options.logger.log('error', 'redis-command-failed', { remote, error: String(error) })
    return items.map(() => commandFailed)
  }

  /** The result of a pop must be in the commit unit of its effect, so it cannot wait for the promise. */
  #whenUnblocked<Result>(
    { call, standIn, id, conclude }: Execution<Result>,
    replies: Promise<readonly Reply[]>,
  ): Promise<Outcome<Result>> {
    // XREAD and WAIT take nothing, so they do no harm if their client has gone.
    const strikeOff = id !== undefined && mayWrite(call) ? this.#enrol(standIn, id) : undefined
    const { promise, resolve } = Promise.withResolvers<Outcome<Result>>()
    const end = (outcome: () => Outcome<Result> | Promise<Outcome<Result>>): void => {
      strikeOff?.()
      if (this.#blocked.delete(abandon)) resolve(outcome())
    }
    const reply = (ready: readonly Reply[], hasEffects: boolean): void =>
      end(() => this.#whenSafe(finish(conclude(ready, hasEffects)), hasEffects))
    const { client } = standIn
    const abandon = (): void => {
      client.leave()
      end(() => 'retry')
    }
    this.#blocked.add(abandon)
    standIn.onServed = (served) => reply([served], true)
    // A client that was sent away must not take that for its timeout.
    void replies.then((ready) =>
      client.hasLeft || client.link.isCutOff?.() ? end(() => 'retry') : reply(ready, false),
    )
    return promise
  }

  #enrol(standIn: StandIn, id: CallId): () => void {
    const { client } = standIn
    const node = present(client.link.node, 'a stand-in knows the node of its client')
    standIn.presence = () => this.#rollCalls.presenceOf(id.run)
    return this.#rollCalls.enrol({ ...id, node, sendAway: () => client.leave() })
  }

  #whenSafe<Result>(result: Result, hasEffects: boolean): Outcome<Result> | Promise<Outcome<Result>> {
    if (!this.isCurrent) return 'retry'
    const { promise, resolve } = Promise.withResolvers<Outcome<Result>>()
    return this.#isSafe(result, hasEffects, resolve) ? result : promise
  }

  /**
   * Invariant 1. Returns true if the result may leave now. Otherwise `later` gets the outcome. The commit of a unit that was
   * still open proves the leadership too.
   */
  #isSafe<Result>(result: Result, hasEffects: boolean, later: (outcome: Outcome<Result>) => void): boolean {
    const { group, machine, time } = this.#options
    const { slots } = machine
    const open = this.#writer.flush()
    const unit = open ?? this.#writer.inFlight
    const needsQuorum = open === undefined && !group.isOnlyVoter
    if (unit === undefined && !needsQuorum) return true
    const sinceMs = time.monotonicMs()
    const settled = (fate: Fate): void =>
      later(fate === 'committed' ? result : fate === 'unknown' && hasEffects ? 'unknown' : 'retry')
    if (!needsQuorum) unit?.wait(sinceMs, settled)
    else {
      const confirmed = (): void => {
        // The child of a split may have taken writes before the read began, while this node had not applied the entry.
        if (machine.slots !== slots) later('retry')
        else if (unit === undefined) later(result)
        else unit.wait(sinceMs, settled)
      }
      group.confirmLeadership({ timeoutMs: waitMsMax }).then(confirmed, (error) => {
        if (!isQuorateError(error)) throw error
        later('retry')
      })
    }
    return false
  }

  /** Returns the wall clock. */
  #setTime(): number {
    const { replica, time } = this.#options
    const wallMs = time.wallMs()
    replica.begin(this.#clock.read(wallMs), true)
    return wallMs
  }

  /** Active expiry, and the eviction after a limit was lowered. Clients get a turn between its steps. */
  async #sweep(): Promise<void> {
    this.#isSweeping = true
    while ((await this.#inTask(this.#expireSome())) === false) await this.#options.time.yieldTurn()
    this.#isSweeping = false
  }

  /** Returns false if there is more to do. */
  *#expireSome(): Steps<boolean> {
    if (this.#writer.isBehind) return true
    if (this.server.admin.pause.mode !== undefined) return true
    this.#setTime()
    const isDone = this.#options.replica.dataset.expireSome(expiredCountMax)
    const limit = this.server.admin.limits.consistent
    if (limit?.isDue() === true) yield* limit.evict()
    yield* this.server.blocking.serve()
    this.#writer.flush()
    return isDone && limit?.isDue() !== true
  }

  /** WAIT. The acknowledged writes of its client are committed. */
  #waitForReplicas(count: number, timeoutMs: number, gone: AbortSignal): number | Promise<number> {
    const { group, time } = this.#options
    const { commitIndex } = group.status()
    const found = (): number =>
      [...group.status().peers].filter(([id, { match }]) => id !== group.nodeId && match >= commitIndex)
        .length
    const endMs = time.monotonicMs() + timeoutMs
    const poll = (): number | Promise<number> =>
      found() >= count || time.monotonicMs() >= endMs || this.isEnded || gone.aborted
        ? found()
        : sleep(time, replicasPollMs).then(poll)
    return poll()
  }
}

/** Most requests name their key first. */
function firstKeyOf(request: Request | undefined): string {
  return request?.args[1] ?? ''
}

function mayCountSubscribers({ batches }: Call): boolean {
  const kinds = ['publish', 'pubsub', 'script']
  return batches.some(({ requests }) => requests.some(({ command }) => kinds.includes(command.kind)))
}
