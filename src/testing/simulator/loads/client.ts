import { present, type SeededRandom } from '../../../base/util/index.ts'
import { type CallOutcome, isReadOnly, type RecordedCall } from '../checkers/index.ts'
import {
  type CallResult,
  type ClientPaths,
  isInCore,
  type Recorder,
  type RequestStamp,
  type ServerLife,
  type SimulatedCluster,
  type SimulationOptions,
} from '../cluster/index.ts'
import { LeaseUser } from './lease-user.ts'
import { RequestDrawer } from './request-drawer.ts'

/** Pause after a call that found no server or no leader. */
const retryAfterMs = 100
/** Errors that depend only on the request and the state, so that every server returns the same one. */
const decidedCodes: ReadonlySet<string> = new Set([
  'request-too-large',
  'key-not-found',
  'duplicate-key',
  'revision-compacted',
  'revision-future',
  'lease-not-found',
])
/** Sessions use lease ids from here on. All leases of `LeaseUser` have smaller ids. */
const sessionIdsFrom = 1_000_000

/** One client. It makes one call after the other, with pauses, until it is stopped. */
export class SimulatedClient {
  readonly #name: string
  readonly #paths: ClientPaths
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #options: SimulationOptions
  readonly #recorder: Recorder
  readonly #drawer: RequestDrawer
  readonly #leaseUser: LeaseUser
  /** Share of compactions among all actions. */
  readonly #compactionShare: number
  #server: ServerLife | undefined
  /** The client's session for numbered requests, once it is open. */
  #session: bigint | undefined
  #lastRequest = 0
  /** The highest revision in a response to this client. */
  #seenRevision = 0
  #isStopped = false

  constructor(setup: {
    name: string
    paths: ClientPaths
    cluster: SimulatedCluster
    random: SeededRandom
    options: SimulationOptions
    recorder: Recorder
  }) {
    this.#name = setup.name
    this.#paths = setup.paths
    this.#cluster = setup.cluster
    this.#random = setup.random
    this.#options = setup.options
    this.#recorder = setup.recorder
    this.#leaseUser = new LeaseUser({ ...setup, random: setup.random.fork() })
    this.#drawer = new RequestDrawer({
      name: setup.name,
      random: setup.random.fork(),
      keys: setup.options.keys,
      recordedRevision: setup.recorder.recordedRevision,
      readsPast: true,
    })
    // Some clients compact right behind the newest revision, several times a second.
    this.#compactionShare = setup.options.compaction ? setup.random.pick([0.02, 0.02, 0.2]) : 0
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the client has stopped and its last call has ended. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      const life = this.#chooseServer()
      const succeeded = life !== undefined && (await this.#act(life))
      const pauseMs = succeeded ? 2 * this.#options.thinkMs * this.#random.unit() : retryAfterMs
      await this.#cluster.scheduler.wait(pauseMs)
    }
    this.#leaseUser.close()
  }

  /** Returns the server for the next call, mostly the previous one. */
  #chooseServer(): ServerLife | undefined {
    if (this.#server === undefined || this.#server.isOver || this.#random.chance(0.05)) {
      this.#server = this.#paths.pickAnyServer()
    }
    return this.#server
  }

  async #act(life: ServerLife): Promise<boolean> {
    if (this.#options.leases && this.#random.chance(0.15)) return this.#leaseUser.act(life)
    if (this.#random.chance(this.#compactionShare)) return this.#compact(life)
    if (this.#random.chance(0.03)) return this.#maintain(life)
    if (this.#options.extensions && this.#random.chance(0.4)) return this.#writeOnce(life)
    return this.#actOnKeys(life)
  }

  async #actOnKeys(life: ServerLife): Promise<boolean> {
    const lease = this.#random.chance(0.1) ? this.#leaseUser.lease : undefined
    const leasePut = lease === undefined ? undefined : this.#drawer.leasePut(lease)
    if (leasePut !== undefined) this.#leaseUser.attached(leasePut.lease, leasePut.key, false)
    const request = leasePut ?? this.#drawer.draw()
    const isRange = request.kind === 'range'
    const isSerializable = isReadOnly(request) && this.#random.chance(0.3)
    const recorded = this.#recorder.recordedRevision()
    const leastRevision =
      this.#options.extensions && isSerializable && this.#random.chance(0.5) ? this.#seenRevision : 0
    const atRevision =
      isRange && recorded > 1 && this.#random.chance(0.1) ? this.#random.between(1, recorded + 1) : 0
    const id = this.#recorder.calls.length + 1
    const server = `${life.node.name}.${life.number}`
    const call: RecordedCall = {
      id,
      client: this.#name,
      // A data node may pass each call to another voter, so its calls share no state.
      server: isInCore(life.node) ? server : `a voter behind ${server}, call ${id}`,
      request,
      isSerializable,
      atRevision,
      leastRevision,
      calledAt: this.#cluster.scheduler.now,
      outcome: { kind: 'unknown' },
    }
    this.#recorder.calls.push(call)
    const wire = { kind: 'keyValue', request, isSerializable, atRevision, leastRevision } as const
    const timeoutMs = this.#random.chance(0.05) ? this.#random.between(5, 400) : undefined
    const result = await this.#paths.call(life, wire, timeoutMs)
    if (leasePut !== undefined)
      this.#leaseUser.attached(leasePut.lease, leasePut.key, result.kind === 'answered')
    call.outcome = this.#outcomeOf(result)
    if (result.kind !== 'answered') this.#server = undefined
    return result.kind === 'answered'
  }

  #outcomeOf(result: CallResult): CallOutcome {
    if (result.kind !== 'answered') return { kind: result.kind }
    const { revision } = result.answer
    const { scheduler } = this.#cluster
    scheduler.note(revision)
    this.#seenRevision = Math.max(this.#seenRevision, revision)
    const modelResult = present(result.answer.result, 'a key-value request has a result')
    return { kind: 'answered', returnedAt: scheduler.now, revision, result: modelResult }
  }

  /**
   * Makes a numbered write. It retries the write at any server until the outcome is known, sometimes at two servers at once,
   * and sometimes again after the response. The write must happen once, and all responses must be equal. The history has one
   * call.
   */
  async #writeOnce(first: ServerLife): Promise<boolean> {
    if (!(await this.#openSession(first)) || this.#session === undefined) return false
    const request = this.#drawer.draw()
    if (isReadOnly(request) || this.#isStopped) return true
    const number = ++this.#lastRequest
    const stamp: RequestStamp = { session: this.#session, request: number, answeredBelow: number }
    const call: RecordedCall = {
      id: this.#recorder.calls.length + 1,
      client: this.#name,
      server: 'any',
      request,
      isSerializable: false,
      atRevision: 0,
      calledAt: this.#cluster.scheduler.now,
      outcome: { kind: 'unknown' },
    }
    this.#recorder.calls.push(call)
    const wire = { kind: 'keyValue', request, isSerializable: false, atRevision: 0, stamp } as const
    const outcomes: CallOutcome[] = []
    this.#recorder.numbered.push({ session: this.#session, number, request, outcomes })
    const send = async (life: ServerLife): Promise<CallResult> => {
      const result = await this.#paths.call(life, wire)
      outcomes.push(this.#outcomeOf(result))
      return result
    }
    const isKnown = await this.#untilKnown(first, send)
    const answer = outcomes.find(({ kind }) => kind === 'answered')
    if (answer !== undefined) call.outcome = answer
    else if (isKnown) call.outcome = { kind: 'failed' }
    if (answer !== undefined && this.#random.chance(0.2)) await this.#retryCall(send)
    return isKnown
  }

  /** Returns true if the write was answered or certainly had no effect. */
  async #untilKnown(first: ServerLife, send: (life: ServerLife) => Promise<CallResult>): Promise<boolean> {
    let mayHaveHappened = false
    for (let life: ServerLife | undefined = first; ; life = this.#paths.pickAnyServer()) {
      const other = this.#random.chance(0.2) ? this.#paths.pickAnyServer() : undefined
      const results = await Promise.all(
        [life, other].flatMap((one) => (one === undefined ? [] : [send(one)])),
      )
      if (results.some(({ kind }) => kind === 'answered')) return true
      for (const { kind, code } of results as Exclude<CallResult, { kind: 'answered' }>[]) {
        if (kind === 'unknown') mayHaveHappened = true
        else if (code === 'session-expired' || code === 'request-number-too-old') {
          this.#report('a session remembers its requests', code)
          return false
        } else if (decidedCodes.has(code)) return true
      }
      if (this.#isStopped) return !mayHaveHappened
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
  }

  async #retryCall(send: (life: ServerLife) => Promise<CallResult>): Promise<void> {
    const life = this.#paths.pickAnyServer()
    const result = life && (await send(life))
    if (result?.kind === 'answered') this.#cluster.mark('session-asked-again')
  }

  /** Opens a session: a lease that outlives the run. */
  async #openSession(life: ServerLife): Promise<boolean> {
    if (this.#session !== undefined) return true
    const id = BigInt(sessionIdsFrom + Number(this.#name.slice(1)))
    const result = await this.#paths.call(life, { kind: 'leaseGrant', id, ttlSeconds: 3_600 })
    const isOpen = result.kind === 'answered' || result.code === 'lease-exists'
    if (isOpen) this.#session = id
    return isOpen
  }

  #report(promise: string, facts: string): void {
    this.#recorder.violations.push({ promise, facts: `${this.#name}: ${facts}` })
  }

  async #compact(life: ServerLife): Promise<boolean> {
    const revision = this.#recorder.recordedRevision() - this.#random.between(0, 20)
    if (revision <= 1) return true
    const isPhysical = this.#random.chance(0.2)
    return (await this.#paths.call(life, { kind: 'compact', revision, isPhysical })).kind === 'answered'
  }

  /** Makes the calls of an administrator's tools during the load. */
  async #maintain(life: ServerLife): Promise<boolean> {
    const random = this.#random
    const kind = random.pick(['hash', 'hash', 'hash', 'status', 'alarms', 'defragment'] as const)
    if (kind !== 'hash') return (await this.#paths.call(life, { kind })).kind === 'answered'
    const recorded = this.#recorder.recordedRevision()
    const revision = random.chance(0.3) ? 0 : Math.max(1, recorded - random.between(0, 5))
    const result = await this.#paths.call(life, { kind, revision })
    if (result.kind !== 'answered') return false
    const { hash } = result.answer
    const server = `${life.node.name}.${life.number}`
    if (hash !== undefined) this.#recorder.hashes.push({ ...hash, server })
    return true
  }
}
