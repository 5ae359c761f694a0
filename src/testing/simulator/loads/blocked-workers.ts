import { isQuorateError } from '../../../base/util/index.ts'
import { checkWorkers, type JobTrial, type Violation } from '../checkers/index.ts'
import { type ConsistentSession, errorOf } from '../clients/index.ts'
import type { ClusterNode } from '../cluster/index.ts'
import { clockRateMax } from '../faults/index.ts'
import type { ExtraSetup } from './extra-load.ts'

/** One kind of blocking command, as request lines in which KEY, SECONDS and MS are replaced. */
interface Kind {
  readonly prepare?: string
  readonly block: string
  readonly add: string
  readonly look: string
  /** The reply to `look` while nobody has taken the job. */
  readonly untaken: number
}

const list = { add: 'RPUSH KEY job', look: 'LLEN KEY', untaken: 1 }
const sortedSet = { add: 'ZADD KEY 1 job', look: 'ZCARD KEY', untaken: 1 }
const kinds: readonly Kind[] = [
  { ...list, block: 'BLPOP KEY SECONDS' },
  { ...list, block: 'BRPOP KEY:other KEY SECONDS' },
  { ...list, block: 'BLMOVE KEY KEY:active LEFT RIGHT SECONDS' },
  { ...list, block: 'BRPOPLPUSH KEY KEY:active SECONDS' },
  { ...list, block: 'BLMPOP SECONDS 1 KEY LEFT' },
  { ...list, block: 'BLPOP KEY SECONDS', add: "EVAL return(redis.call('RPUSH',ARGV[1],'job')) 0 KEY" },
  { ...sortedSet, block: 'BZPOPMIN KEY SECONDS' },
  { ...sortedSet, block: 'BZMPOP SECONDS 1 KEY MAX' },
  {
    prepare: 'XGROUP CREATE KEY workers $ MKSTREAM',
    block: 'XREADGROUP GROUP workers worker BLOCK MS STREAMS KEY >',
    add: 'XADD KEY * job 1',
    look: 'XPENDING KEY workers',
    untaken: 0,
  },
]

const laneCount = 2
const patienceMs = 3_000
const foreverMs = 1_000_000
const retryAfterMs = 200
/** No message on a link without faults takes longer than this many typical delays. */
const delaysMax = 12

interface Trial extends JobTrial {
  readonly look: readonly string[]
  readonly untaken: number
  /** Whether the server of the second worker still runs. */
  isConnected(): boolean
}

/** Workers that block and close their connections, often while their server stalls, and may ask again at another one. */
export class BlockedWorkers {
  readonly #setup: ExtraSetup
  readonly #trials: Trial[] = []
  #count = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  get violations(): Violation[] {
    return checkWorkers(this.#trials)
  }

  async run(): Promise<void> {
    const { cluster, isStopped } = this.#setup
    const lane = async (): Promise<void> => {
      while (!isStopped()) if (!(await this.#try())) await cluster.scheduler.wait(retryAfterMs)
    }
    await Promise.all(Array.from({ length: laneCount }, lane))
  }

  /** Checks which jobs are still there. Resolves with a problem if a worker still waits, which a later call may not find. */
  async look(session: ConsistentSession): Promise<string | undefined> {
    for (const trial of this.#trials) {
      if (trial.second === 'waiting' && !trial.isConnected()) trial.second = 'unknown'
      const { second } = trial
      const reply = await session.read(trial.look)
      if (typeof reply !== 'number') return `${trial.look.join(' ')} has no reply`
      // If the worker's state has changed during the read, the result says nothing.
      trial.isLeft = second === trial.second ? reply === trial.untaken : undefined
    }
    const open = this.#trials.find(({ second, isLeft }) => second === 'waiting' || isLeft === undefined)
    return open && `the worker still waits: ${open.story}`
  }

  /** Runs one trial. Returns false if it has failed before it could add a job. */
  async #try(): Promise<boolean> {
    const { cluster, random, pickServing, connect } = this.#setup
    const { scheduler } = cluster
    const [kind, key] = [random.pick(kinds), `job:${++this.#count}`]
    const request = (line: string, ms = 0): string[] =>
      line
        .replaceAll('KEY', key)
        .replace('SECONDS', `${ms / 1_000}`)
        .replace(' MS ', ` ${ms} `)
        .split(' ')
    const node = pickServing()
    const [first, witness, producer] = await Promise.all(
      [node, node, pickServing()].map((at) => connect(at, patienceMs)),
    )
    try {
      if (node === undefined || first === undefined || witness === undefined || producer === undefined)
        return false
      if (kind.prepare !== undefined && !(await witness.prepare(request(kind.prepare)))) return false
      first.connection.call(request(kind.block), foreverMs).catch(ignoreLoss)
      // A request in flight may run after its client has gone. Two writes through the same server ensure that it has run.
      await this.#untilDelivered()
      for (const _ of [1, 2]) if (!(await witness.prepare(['INCR', 'witness']))) return false
      await scheduler.wait(random.pick([0, 600]) * random.unit())
      this.#mayStall(node)
      first.connection.close('the worker gives up')
      await this.#untilDelivered()

      // A leader that has stalled may run a script before it has read the end of its own client's connection.
      if (kind.add.startsWith('EVAL') && !(await witness.prepare(['PING']))) return false
      const closed = `${request(kind.block).join(' ')} at ${node.name} closed by ${scheduler.now.toFixed(1)}`
      const trial: Trial = {
        story: `${closed}, added at ${producer.host}`,
        second: 'none',
        earlyMs: 0,
        isLeft: undefined,
        look: request(kind.look),
        untaken: kind.untaken,
        isConnected: () => false,
      }
      if (random.chance(0.5)) await this.#askAgain(trial, (ms) => request(kind.block, ms))
      if (await producer.prepare(request(kind.add))) this.#trials.push(trial)
      return true
    } finally {
      for (const session of [first, witness, producer]) session?.connection.close('the client ends')
    }
  }

  /** Starts the second worker, and resolves when its request is sent. */
  async #askAgain(trial: Trial, requestOf: (timeoutMs: number) => readonly string[]): Promise<void> {
    const { cluster, random, pickServing, connect } = this.#setup
    const { scheduler, options } = cluster
    const node = pickServing()
    const life = node?.life
    const connection = (await connect(node, patienceMs))?.connection
    if (connection === undefined) return
    const [timeoutMs, calledAt] = [random.pick([0, 0, 5, 200, 1_500]), scheduler.now]
    const shortestMs = options.faults.includes('clockRate') ? timeoutMs / clockRateMax : timeoutMs - 1
    trial.second = 'waiting'
    trial.isConnected = () =>
      life?.isOver === false && node?.isLeftOut === false && node.membership?.isRemoved === false
    void connection.call(requestOf(timeoutMs), foreverMs).then(
      (reply) => {
        const error = errorOf(reply)
        if (error !== undefined) trial.second = error.startsWith('OUTCOMEUNKNOWN') ? 'unknown' : 'none'
        else trial.second = reply === null ? 'timeout' : 'job'
        if (reply === null)
          trial.earlyMs = (timeoutMs === 0 ? foreverMs : shortestMs) - (scheduler.now - calledAt)
        connection.close('the worker ends')
      },
      (error: unknown) => {
        ignoreLoss(error)
        trial.second = 'unknown'
      },
    )
  }

  /** Sometimes pauses the node, because the nemesis alone would seldom strike at this moment. */
  #mayStall({ machine }: ClusterNode): void {
    const { cluster, random } = this.#setup
    const { scheduler, options } = cluster
    const stallMs = random.pick([100, 700]) * (0.5 + random.unit() / 2)
    const isAllowed = options.faults.includes('pause') && scheduler.now + stallMs < options.chaosMs
    if (!isAllowed || machine.isPaused || !random.chance(0.4)) return
    machine.pause()
    scheduler.after(stallMs, () => machine.resume())
  }

  /** Waits until all that a client has sent is at the machine of its server. */
  #untilDelivered(): Promise<void> {
    const { scheduler, options } = this.#setup.cluster
    return scheduler.wait(delaysMax * options.networkDelayMs)
  }
}

function ignoreLoss(error: unknown): void {
  if (!isQuorateError(error)) throw error
}
