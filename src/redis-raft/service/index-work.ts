import { type Logger, type NodeBudget, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { RingQueue, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { Cursors, Indexes, type LiveIndex } from '../../redis/indexes/index.ts'
import type { Request, SearchBackend, ServerState, Waiter } from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'
import type { Call } from './call.ts'
import { GraphFiles, type GraphFilesOptions } from './graph-files.ts'
import { IndexBacklogs } from './index-backlogs.ts'
import type { Replica } from './replica.ts'

interface IndexWorkOptions {
  readonly replica: Replica
  readonly machine: RedisMachine
  readonly turns: ServerState['turns']
  readonly time: Time
  readonly logger: Logger
  readonly random: () => number
  readonly budget?: NodeBudget | undefined
  readonly files?: GraphFilesOptions['files'] | undefined
  allowsIndexes(): boolean
  /** Whether the replica has been up to date since its start. Before that, a build would only slow down the replay of the log. */
  hasCaughtUp(): boolean
}

/** A query that has outlasted its first slice. */
interface LongQuery {
  readonly steps: Steps<Reply>
  readonly resolve: (replies: readonly Reply[]) => void
  /** The client for which it runs. Undefined if it must reach its end without one. */
  readonly waiter: Waiter | undefined
  /** When the client was first seen to have left. */
  leftMs: number | undefined
}

const sliceMs = 2
/** A simulated clock stands still during work, so there a slice ends after this many steps, and its time passes afterwards. */
const simulatedStepCount = 16
const longQueryCountMax = 4_096
/** A query ends this long after its client has left. Not at once, because a program like `nc` still reads the reply. */
const abandonedMsMax = 1_000
/** The work on a change begins after this time, so that the write is committed first, and later changes of its key join it. */
const delayMs = 10

const tooManyQueries: Reply = { error: `TRYAGAIN This node already runs ${longQueryCountMax} long queries` }
const noMemory: Reply = {
  error: 'OOM This query needs more memory than the node has left. Ask for less at a time.',
}
const abandoned: Reply = { error: 'TRYAGAIN The query was ended, because its client seemed to have left' }
const replicaEnded: Reply = { error: 'TRYAGAIN The replica of this node has stopped during the query' }
const queryFailed: Reply = { error: 'ERR The query has failed on this node, whose log has the cause' }

/**
 * The search indexes of one replica, and all their work in the background: builds, backlogs, compaction and long queries. One
 * slice of it runs at a time, and clients get a turn between two slices, however many queries there are.
 */
export class IndexWork {
  readonly indexes: Indexes
  readonly backlogs: IndexBacklogs
  readonly #options: IndexWorkOptions
  readonly #queries = new RingQueue<LongQuery>(longQueryCountMax)
  readonly #graphs: GraphFiles
  readonly #reportedFailures = new WeakSet<LiveIndex>()
  #sliceCount = 0
  #upkeepCount = 0
  #timer: Timer | undefined
  #isRunning = false
  #isStopped = false

  constructor(options: IndexWorkOptions) {
    const { replica, random, time } = options
    this.#options = options
    this.indexes = new Indexes({ dataset: replica.dataset, random, hasWork: () => this.#runSoon() })
    this.backlogs = new IndexBacklogs(this.indexes, time)
    this.#graphs = new GraphFiles({ ...options, indexes: this.indexes, hasWork: () => this.#runSoon() })
  }

  /** The number of queries that go on in the background. */
  get longQueryCount(): number {
    return this.#queries.size
  }

  newCursors(): Cursors {
    const { random, budget } = this.#options
    return new Cursors(random, (usualBytes) => budget?.bufferBytesMax(usualBytes) ?? usualBytes)
  }

  /** Returns the indexes for an engine. Only that of a leader has cursors, and may write. */
  backend(cursors?: Cursors, mayWrite: () => boolean = () => false): SearchBackend {
    const { replica, allowsIndexes } = this.#options
    return {
      indexes: this.indexes,
      cursors,
      mayWrite,
      allowsIndexes,
      hasExpired: (database) => replica.dataset.hasExpired(database, replica.nowMs),
      expireSome: (database) => replica.dataset.expireSomeIn(database),
      runInSlices: (steps, waiter) => this.#runInSlices(steps, waiter),
    }
  }

  /**
   * Whether a follower can run the search commands of a call as the leader would. It cannot delete what has expired by `nowMs`,
   * and it leaves an index to the leader while its own is being built or far behind.
   */
  canRunAtFollower({ batches, databaseNumber }: Call, nowMs: number): boolean {
    for (const { requests, isTransaction } of batches)
      for (const request of requests) {
        if (!request.command.isSearch) continue
        if (isTransaction || !isFollowerQuery(request)) return false
        if (this.#options.replica.dataset.hasExpired(databaseNumber, nowMs)) return false
        const index = this.indexes.find(databaseNumber, request.args[1] ?? '')
        if ('error' in index || index.builtShare < 1 || index.failure !== undefined) return false
        if (this.backlogs.isFarBehind(index)) return false
      }
    return true
  }

  /** Call it regularly. It follows the definitions, which on a follower nothing else does. */
  tick(): void {
    const { machine, replica, hasCaughtUp } = this.#options
    if (this.#isStopped) return
    if (hasCaughtUp() && machine.isWhole && !machine.hasOpenChanges) this.indexes.follow()
    this.#graphs.tick()
    replica.measured.measureIndexes(this.indexes)
    for (const index of this.indexes.all()) {
      if (this.#hasWork(index)) this.#runSoon()
      if (index.failure !== undefined) this.#reportFailure(index)
    }
  }

  /** Ends all queries, and frees the indexes. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (let query = this.#queries.shift(); query !== undefined; query = this.#queries.shift())
      end(query, replicaEnded)
    this.#graphs.stop()
    this.indexes.clear()
    this.backlogs.judge()
    this.#options.replica.measured.measureIndexes(undefined)
  }

  #runInSlices(
    steps: Steps<Reply>,
    waiter: Waiter | undefined,
  ): readonly Reply[] | Promise<readonly Reply[]> {
    const reply = this.#advance(steps)
    if (reply !== undefined) return [reply]
    const { promise, resolve } = Promise.withResolvers<readonly Reply[]>()
    const query = { steps, resolve, waiter, leftMs: undefined }
    if (this.#isStopped || !this.#queries.push(query))
      end(query, this.#isStopped ? replicaEnded : tooManyQueries)
    else void this.#run()
    return promise
  }

  /** Runs a slice of a query. Returns its reply, or undefined if it has more steps. */
  #advance(steps: Steps<Reply>): Reply | undefined {
    const isOver = this.#beginSlice()
    try {
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value
        if (isOver()) return undefined
      }
    } catch (error) {
      // As with any command, an exception must not stop the node, because the client would repeat it at all others.
      this.#options.logger.log('error', 'redis-command-failed', { error: String(error) })
      return queryFailed
    }
  }

  /** Returns a function that tells after each step whether the slice has ended. */
  #beginSlice(): () => boolean {
    const { time } = this.#options
    const endMs = time.monotonicMs() + sliceMs
    let stepCount = 0
    return time.workMsMin === undefined
      ? () => time.monotonicMs() >= endMs
      : () => ++stepCount >= simulatedStepCount
  }

  #runSoon(): void {
    if (this.#isRunning || this.#isStopped) return
    this.#timer ??= this.#options.time.startTimer(delayMs, () => {
      this.#timer = undefined
      void this.#run()
    })
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return
    const { time, turns } = this.#options
    this.#isRunning = true
    while (this.#isRunning) {
      await (time.workMsMin === undefined ? time.yieldBulkTurn() : sleep(time, sliceMs))
      // The flag falls in the task that finds no work, so that no query can arrive in between.
      const hasWorked = await turns.run(() => {
        this.#isRunning = !this.#isStopped && this.#runSlice()
        return this.#isRunning
      })
      if (!hasWorked) return
    }
  }

  /** Runs a slice, of a query and of the upkeep in turn. Returns false if there was nothing to do. */
  #runSlice(): boolean {
    const hasWorked =
      ++this.#sliceCount % 2 === 0 ? this.#runQuery() || this.#keepUp() : this.#keepUp() || this.#runQuery()
    this.backlogs.judge()
    return hasWorked
  }

  #runQuery(): boolean {
    const query = this.#queries.shift()
    if (query === undefined) return false
    const reply = this.#refusalOf(query) ?? this.#advance(query.steps)
    if (reply === undefined) this.#queries.push(query)
    else end(query, reply)
    return true
  }

  /** Returns the error with which a query must end now. */
  #refusalOf(query: LongQuery): Reply | undefined {
    const { budget, time } = this.#options
    if (budget?.isMemoryExhausted?.() === true) return noMemory
    if (query.waiter?.gone.aborted !== true) return undefined
    query.leftMs ??= time.monotonicMs()
    return time.monotonicMs() - query.leftMs < abandonedMsMax ? undefined : abandoned
  }

  /** Gives a slice to the next index that has work. While a commit unit is half applied, the next tick goes on. */
  #keepUp(): boolean {
    const { machine, time } = this.#options
    const busy = [...this.indexes.all()].filter((index) => this.#hasWork(index))
    const index = busy[this.#upkeepCount++ % busy.length]
    if (index === undefined) return false
    if (!machine.isWhole) {
      this.#runSoon()
      return false
    }
    const isOver = this.#beginSlice()
    const [beganMs, { updateCount }] = [time.monotonicMs(), index]
    // Each slice begins with some maintenance, so that a steady backlog does not keep that from running.
    do this.#maintain(index)
    while (!index.canStep && this.#needsMaintenance(index) && !isOver())
    for (let goesOn = this.#mayStep(index); goesOn; goesOn = index.canStep && !isOver()) index.step()
    this.backlogs.noteUpdates(index, index.updateCount - updateCount, time.monotonicMs() - beganMs)
    return true
  }

  #maintain(index: LiveIndex): void {
    if (this.#needsMaintenance(index)) index.guard(() => index.engine.maintain())
  }

  #hasWork(index: LiveIndex): boolean {
    return this.#mayStep(index) || this.#needsMaintenance(index)
  }

  /** A build waits while the node is out of memory. The backlog does not, because deletions free memory. */
  #mayStep(index: LiveIndex): boolean {
    if (!index.canStep || index.awaitsGraphs) return false
    return index.builtShare === 1 || this.#options.budget?.isMemoryExhausted?.() !== true
  }

  #needsMaintenance(index: LiveIndex): boolean {
    return index.failure === undefined && index.builtShare === 1 && index.engine.needsMaintenance
  }

  #reportFailure(index: LiveIndex): void {
    if (this.#reportedFailures.has(index)) return
    this.#reportedFailures.add(index)
    this.#options.logger.log('error', 'redis-index-failed', {
      index: index.stored.name,
      error: String(index.failure),
    })
  }
}

/** Whether the request is a query that needs no state of the leader. */
export function isFollowerQuery({ command, args }: Request): boolean {
  if (!command.isSearch || command.access !== 'read' || command.flags.has('unreplicated')) return false
  return (
    command.name !== 'FT.AGGREGATE' || !args.some((arg) => arg.length === 10 && /^withcursor$/i.test(arg))
  )
}

function end({ steps, resolve }: LongQuery, reply: Reply): void {
  steps.return(null)
  resolve([reply])
}
