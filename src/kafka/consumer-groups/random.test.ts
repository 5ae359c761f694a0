// Correct clients, whose processes, connections and coordinators fail at random. When the faults end, all of them must work in
// one generation, with the assignments of its leader.
import assert from 'node:assert/strict'
import test from 'node:test'
import { latin1FromBytes, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { GroupCoordinator } from './coordinator.ts'
import { defaultGroupLimits, type JoinResult, type SyncResult } from './index.ts'
import { SaveQueue } from './save-queue.ts'

const seedCount = 150
const faultsMs = 120_000
const calmMs = 120_000
const sessionTimeoutMs = 10_000
const rebalanceTimeoutMs = 15_000
const heartbeatMs = 3000

test('random faults leave one generation in which everyone has the assignment of the leader', () => {
  const totals = { rebalances: 0, assignments: 0, restarts: 0, fenced: 0 }
  for (let seed = 1; seed <= seedCount; seed++) {
    const world = new World(seed, totals)
    try {
      world.run()
    } catch (error) {
      throw new Error(`seed ${seed} failed at ${world.nowMs} ms`, { cause: error })
    }
  }
  // The faults that this test is about have happened.
  assert.ok(totals.rebalances > 10 * seedCount, `${totals.rebalances} rebalances`)
  assert.ok(totals.assignments > 10 * seedCount, `${totals.assignments} assignments`)
  assert.ok(
    totals.restarts > seedCount && totals.fenced > 0,
    `${totals.restarts} restarts, ${totals.fenced} fenced`,
  )
})

class World {
  readonly random: SeededRandom
  readonly totals: { rebalances: number; assignments: number; restarts: number; fenced: number }
  readonly #events: { atMs: number; run: () => void }[] = []
  readonly #disk = new Map<string, Uint8Array>()
  #saves: SaveQueue | undefined
  /** The assignments that anyone got in a generation. A leader gives its own string to each generation. */
  readonly #decided = new Map<number, string>()
  #clients: Client[] = []
  #idCount = 0
  /** Requests that must get a response. */
  waitingCount = 0
  nowMs = 0
  isCalm = false
  coordinator: GroupCoordinator = this.#createCoordinator()

  constructor(seed: number, totals: World['totals']) {
    this.random = new SeededRandom(seed)
    this.totals = totals
  }

  run(): void {
    for (let i = 0; i < 5; i++) this.#start(i)
    this.after(this.random.between(1000, 5000), () => this.#fail())
    this.#runUntil(faultsMs)
    this.isCalm = true
    this.#runUntil(faultsMs + calmMs)
    this.#check()
  }

  after(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs
    let at = this.#events.length
    while (at > 0 && (this.#events[at - 1]?.atMs ?? 0) <= atMs) at--
    this.#events.splice(at, 0, { atMs, run })
  }

  assigned(generation: number, text: string): void {
    this.totals.assignments++
    const before = this.#decided.get(generation) ?? text
    assert.equal(text, before, `generation ${generation} has one leader that assigns`)
    this.#decided.set(generation, text)
  }

  nextId(): number {
    return ++this.#idCount
  }

  #runUntil(endMs: number): void {
    for (;;) {
      const nextMs = Math.min(this.#events.at(-1)?.atMs ?? Infinity, this.coordinator.dueMs)
      if (nextMs > endMs) break
      this.nowMs = Math.max(this.nowMs, nextMs)
      if (this.coordinator.dueMs <= this.nowMs) this.coordinator.tick(this.nowMs)
      else this.#events.pop()?.run()
    }
    this.nowMs = endMs
  }

  /** Every third client is a static member. */
  #start(i: number): void {
    const earlier = this.#clients[i]
    const isStatic = i % 3 === 0
    this.#clients[i] = new Client(this, `c${i}`, isStatic ? `instance${i}` : undefined)
    // For some time, there can be two processes with the same instance id.
    if (isStatic && this.random.chance(0.5)) this.after(this.random.between(0, 20_000), () => earlier?.stop())
    else earlier?.stop()
  }

  /** Another process has the same instance id. The operator of this client restarts it. */
  fenced(client: Client): void {
    this.totals.fenced++
    this.after(1000, () => {
      const i = this.#clients.indexOf(client)
      if (i >= 0) this.#start(i)
    })
  }

  #fail(): void {
    if (this.isCalm) return
    this.after(this.random.between(100, 8000), () => this.#fail())
    const i = this.random.between(0, this.#clients.length)
    const client = this.#clients[i]
    const fault = this.random.between(0, 6)
    if (fault === 0) this.#start(i)
    else if (fault === 1) client?.pause(this.random.between(0, 2 * sessionTimeoutMs))
    else if (fault === 2) client?.disconnect()
    else if (fault === 3) client?.leave()
    else if (fault === 4) client?.changeTopics()
    else if (this.random.chance(0.5)) this.#restartCoordinator()
  }

  #restartCoordinator(): void {
    this.totals.restarts++
    this.coordinator.close(errorCodes.notCoordinator)
    assert.equal(this.waitingCount, 0, 'a coordinator that ends answers all requests')
    assert.equal(this.coordinator.bytes, 0, 'a coordinator that ends has no members')
    this.coordinator = this.#createCoordinator()
  }

  #createCoordinator(): GroupCoordinator {
    const saves = new SaveQueue((groupId, state) => {
      const fails = !this.isCalm && this.random.chance(0.1)
      // After an error, the state may have been saved or not.
      const isSaved = !fails || this.random.chance(0.5)
      this.after(this.random.between(0, 200), () => {
        if (saves !== this.#saves) return
        if (isSaved && state !== undefined) this.#disk.set(groupId, state)
        saves.ended(groupId, fails ? errorCodes.coordinatorNotAvailable : 0, this.nowMs)
      })
    })
    this.#saves = saves
    return new GroupCoordinator({
      saved: new Map(this.#disk),
      limits: defaultGroupLimits,
      nowMs: this.nowMs,
      nextMemberId: (prefix) => `${prefix}-${this.nextId()}`,
      log: () => {
        this.totals.rebalances++
      },
      saves,
    })
  }

  #check(): void {
    const group = this.coordinator.describe('g')
    assert.equal(group?.groupState, 'Stable')
    assert.equal(this.waitingCount, 0, 'every request has one answer')
    const expected = this.#clients.map(({ memberId }) => memberId).sort()
    assert.deepEqual(group?.members.map(({ memberId }) => memberId).sort(), expected)
    const [generation, ...others] = new Set(this.#clients.map(({ generationId }) => generationId))
    assert.deepEqual(others, [], 'all clients are in one generation')
    for (const { ownerName, assignment } of this.#clients) {
      const [text, owner] = assignment.split('/')
      assert.equal(
        text,
        this.#decided.get(generation ?? -1),
        'the leader of this generation sent the assignment',
      )
      assert.equal(owner, ownerName)
    }
    for (const client of this.#clients) client.leave()
    this.#runUntil(this.nowMs + 1000)
    assert.equal(this.coordinator.bytes, 0, 'nothing remains of members that left')
  }
}

type Response = ((response: JoinResult) => void) | ((response: SyncResult) => void)

/** Does what the documentation of the protocol asks from a client. */
class Client {
  readonly #world: World
  readonly #name: string
  readonly #instanceId: string | undefined
  readonly #version: number
  memberId = ''
  generationId = -1
  assignment = ''
  #topics = 't'
  #isStopped = false
  #pausedUntilMs = 0
  #waiting: Response | undefined
  /** Grows with each step, so that timers of earlier ones do nothing. */
  #step = 0

  constructor(world: World, name: string, instanceId: string | undefined) {
    this.#world = world
    this.#name = name
    this.#instanceId = instanceId
    this.#version = instanceId === undefined ? world.random.between(0, 10) : world.random.between(5, 10)
    this.#next(() => this.#join(), world.random.between(0, 500))
  }

  /** To whom a leader gives partitions: a static member keeps them under its next member id. */
  get ownerName(): string {
    return this.#instanceId ?? this.memberId
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel()
  }

  pause(durationMs: number): void {
    this.#pausedUntilMs = this.#world.nowMs + durationMs
  }

  /** The waiting request is lost, and the client retries it. */
  disconnect(): void {
    if (this.#waiting === undefined) return
    this.#cancel()
    this.#next(() => this.#join(), 100)
  }

  leave(): void {
    if (this.#isStopped || this.memberId === '') return
    this.#cancel()
    const member = { memberId: this.memberId, groupInstanceId: this.#instanceId, reason: undefined }
    this.#world.coordinator.leave({ groupId: 'g', members: [member] }, this.#world.nowMs)
    this.memberId = ''
    this.assignment = ''
    if (!this.#world.isCalm) this.#next(() => this.#join(), 1000)
    else this.stop()
  }

  changeTopics(): void {
    this.#topics += 't'
    if (this.assignment !== '') this.#next(() => this.#join(), 10)
  }

  /** Continues after a delay, and not before a pause of this process has ended. */
  #next(run: () => void, delayMs: number): void {
    const step = ++this.#step
    const atMs = Math.max(this.#world.nowMs + delayMs, this.#pausedUntilMs)
    this.#world.after(atMs - this.#world.nowMs, () => {
      if (this.#isStopped || step !== this.#step) return
      if (this.#pausedUntilMs > this.#world.nowMs) this.#next(run, 0)
      else run()
    })
  }

  #cancel(): void {
    this.#step++
    if (this.#waiting === undefined) return
    this.#world.waitingCount--
    this.#world.coordinator.cancel('g', this.#waiting, this.#world.nowMs)
    this.#waiting = undefined
  }

  /** Handles a response once, after the time that it needs on the network. */
  #receive<T>(handle: (response: T) => void): (response: T) => void {
    let hasResponse = false
    this.#world.waitingCount++
    return (response) => {
      assert.ok(!hasResponse, 'a request has one answer')
      hasResponse = true
      this.#world.waitingCount--
      this.#waiting = undefined
      this.#next(() => handle(response), this.#world.random.between(1, 50))
    }
  }

  #join(): void {
    const response = this.#receive<JoinResult>((result) => this.#joined(result))
    this.#waiting = response
    this.assignment = ''
    this.#world.coordinator.join(
      {
        version: this.#version,
        groupId: 'g',
        memberId: this.memberId,
        groupInstanceId: this.#instanceId,
        clientId: this.#name,
        clientHost: '127.0.0.1',
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: utf8Encode(this.#topics) }],
        reason: undefined,
      },
      this.#world.nowMs,
      response,
    )
  }

  #joined(result: JoinResult): void {
    if (result.errorCode !== errorCodes.none) {
      if (result.errorCode === errorCodes.memberIdRequired) this.memberId = result.memberId
      this.#recover(result.errorCode)
      return
    }
    this.memberId = result.memberId
    this.generationId = result.generationId
    const text = `by ${this.memberId} ${this.#world.nextId()}`
    const isAssigning = result.leader === this.memberId && !result.skipAssignment
    const assignments = isAssigning
      ? result.members.map(({ memberId, groupInstanceId = memberId }) => {
          return { memberId, assignment: utf8Encode(`${text}/${groupInstanceId}`) }
        })
      : []
    const response = this.#receive<SyncResult>((synced) => this.#synced(synced))
    this.#waiting = response
    const protocols = { protocolType: result.protocolType, protocolName: result.protocolName }
    this.#world.coordinator.sync(
      { ...this.#identity(), ...protocols, assignments },
      this.#world.nowMs,
      response,
    )
  }

  #synced(result: SyncResult): void {
    if (result.errorCode !== errorCodes.none) {
      this.#recover(result.errorCode)
      return
    }
    this.assignment = latin1FromBytes(result.assignment)
    this.#world.assigned(this.generationId, this.assignment.split('/')[0] ?? '')
    this.#next(() => this.#heartbeat(), heartbeatMs)
  }

  #heartbeat(): void {
    const errorCode = this.#world.coordinator.heartbeat(this.#identity(), this.#world.nowMs)
    if (errorCode === errorCodes.none) this.#next(() => this.#heartbeat(), heartbeatMs)
    else this.#recover(errorCode)
  }

  #recover(errorCode: number): void {
    if (errorCode === errorCodes.fencedInstanceId) {
      this.stop()
      this.#world.fenced(this)
      return
    }
    if (errorCode === errorCodes.unknownMemberId) this.memberId = ''
    this.#next(() => this.#join(), 10)
  }

  #identity() {
    const { memberId, generationId } = this
    return { groupId: 'g', memberId, generationId, groupInstanceId: this.#instanceId }
  }
}
