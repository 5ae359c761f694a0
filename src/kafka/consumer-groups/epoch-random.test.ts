// Correct clients, whose processes, connections and coordinators fail at random. No partition ever has two users that may both
// commit. When the faults end, every partition has one user.
import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { EpochGroupCoordinator } from './epoch-coordinator.ts'
import { defaultEpochGroupLimits, type EpochHeartbeatResult, type TopicTable } from './index.ts'
import {
  isSubset,
  noPartitions,
  type Partitions,
  partitionsOf,
  topicPartitionsOf,
  without,
} from './partition-sets.ts'
import { SaveQueue } from './save-queue.ts'

const seedCount = 20
const faultsMs = 300_000
const calmMs = 200_000
const topicIds = ['t', 'u'].map((name) => name.charCodeAt(0).toString(16).padEnd(32, '0'))

test('random faults never give a partition two owners, and leave each with one', () => {
  const totals = { begun: 0, restarts: 0, rebalances: 0 }
  for (let seed = 1; seed <= seedCount; seed++) {
    const world = new World(seed, totals)
    try {
      world.run()
    } catch (error) {
      throw new Error(`seed ${seed} failed at ${world.nowMs} ms`, { cause: error })
    }
  }
  const { begun, restarts, rebalances } = totals
  assert.ok(begun > 20 * seedCount, `clients began to use ${begun} partitions`)
  assert.ok(
    restarts > seedCount && rebalances > 10 * seedCount,
    `${restarts} restarts, ${rebalances} rebalances`,
  )
})

class World {
  readonly random: SeededRandom
  readonly totals: { begun: number; restarts: number; rebalances: number }
  readonly #events: { atMs: number; run: () => void }[] = []
  readonly #disk = new Map<string, Uint8Array>()
  #saves: SaveQueue | undefined
  readonly clients: Client[] = []
  #topics: TopicTable
  nowMs = 0
  isCalm = false
  coordinator: EpochGroupCoordinator

  constructor(seed: number, totals: World['totals']) {
    this.random = new SeededRandom(seed)
    this.totals = totals
    this.#topics = this.#createTopics()
    this.coordinator = this.#createCoordinator()
  }

  run(): void {
    for (let i = 0; i < 5; i++) this.clients.push(new Client(this, `c${i}`))
    this.after(1000, () => this.#fail())
    this.#runUntil(faultsMs)
    this.isCalm = true
    this.#runUntil(faultsMs + calmMs)
    const group = this.coordinator.describe('g')
    assert.equal(group?.groupState, 'Stable')
    const users = this.clients.filter(({ isStopped }) => !isStopped)
    assert.equal(group?.members.length, users.length)
    const used = users.flatMap(({ using }) => [...using])
    const count = [...this.#topics.values()].reduce((sum, { partitionCount }) => sum + partitionCount, 0)
    assert.equal(used.length, count)
    assert.equal(new Set(used).size, count)
    const sizes = users.map(({ using }) => using.size)
    assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1, `everyone has about as many partitions: ${sizes}`)
  }

  after(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs
    let at = this.#events.length
    while (at > 0 && (this.#events[at - 1]?.atMs ?? 0) <= atMs) at--
    this.#events.splice(at, 0, { atMs, run })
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

  #fail(): void {
    if (this.isCalm) return
    this.after(this.random.between(500, 20_000), () => this.#fail())
    const client = this.random.pick(this.clients)
    const fault = this.random.between(0, 5)
    if (fault === 0) {
      client.isStopped = true
      this.clients.push(new Client(this, `c${this.clients.length}`))
    } else if (fault === 1) {
      client.pausedUntilMs = this.nowMs + this.random.between(0, 90_000)
    } else if (fault === 2) {
      client.leave()
    } else if (fault === 3) {
      this.#topics = this.#createTopics()
      this.coordinator.setTopics(this.#topics)
    } else {
      this.totals.restarts++
      this.coordinator.close(errorCodes.notCoordinator)
      this.coordinator = this.#createCoordinator()
    }
  }

  #createTopics(): TopicTable {
    return new Map(topicIds.map((id, i) => [`t${i}`, { id, partitionCount: this.random.between(1, 8) }]))
  }

  #createCoordinator(): EpochGroupCoordinator {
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
    return new EpochGroupCoordinator({
      saved: new Map(this.#disk),
      limits: defaultEpochGroupLimits,
      settingsOf: () => ({ sessionTimeoutMs: undefined, heartbeatIntervalMs: undefined }),
      topics: this.#topics,
      nowMs: this.nowMs,
      nextMemberId: () => assert.fail('all clients have ids'),
      log: () => {
        this.totals.rebalances++
      },
      saves,
    })
  }
}

class Client {
  readonly #world: World
  readonly #id: string
  #epoch = 0
  using: Partitions = noPartitions
  isStopped = false
  pausedUntilMs = 0
  /** The last response was an error, so the server may not know what this client knows. */
  #isUnsure = false

  constructor(world: World, id: string) {
    this.#world = world
    this.#id = id
    world.after(0, () => this.#heartbeat())
  }

  leave(): void {
    if (this.isStopped || this.#epoch === 0 || this.pausedUntilMs > this.#world.nowMs) return
    this.using = noPartitions
    this.#send(-1, () => undefined)
    this.#epoch = 0
  }

  #heartbeat(): void {
    const { nowMs } = this.#world
    if (this.isStopped) return
    if (this.pausedUntilMs > nowMs) {
      this.#world.after(this.pausedUntilMs - nowMs, () => this.#heartbeat())
      return
    }
    const epoch = this.#epoch
    this.#send(epoch, (response) => {
      // A response to a request from before this client left is late.
      if (epoch === this.#epoch) this.#handle(response)
      this.#world.after(response.errorCode === 0 ? 5000 : 100, () => this.#heartbeat())
    })
  }

  #send(memberEpoch: number, handle: (response: EpochHeartbeatResult) => void): void {
    const isFull = memberEpoch === 0 || this.#isUnsure
    const { coordinator, random } = this.#world
    const request = {
      version: 1,
      groupId: 'g',
      memberId: this.#id,
      memberEpoch,
      instanceId: undefined,
      rackId: undefined,
      rebalanceTimeoutMs: isFull ? 60_000 : -1,
      subscribedTopicNames: isFull ? ['t0', 't1'] : undefined,
      subscribedTopicRegex: undefined,
      serverAssignor: undefined,
      topicPartitions: topicPartitionsOf(this.using),
      clientId: this.#id,
      clientHost: '127.0.0.1',
    }
    let hasResponse = false
    coordinator.heartbeat(request, this.#world.nowMs, (response) => {
      assert.ok(!hasResponse, 'a request has one answer')
      hasResponse = true
      this.#world.after(random.between(1, 50), () => handle(response))
    })
  }

  #handle(response: EpochHeartbeatResult): void {
    this.#isUnsure = response.errorCode !== 0
    if (
      response.errorCode === errorCodes.fencedMemberEpoch ||
      response.errorCode === errorCodes.unknownMemberId
    ) {
      this.#epoch = 0
      this.using = noPartitions
    }
    if (response.errorCode !== 0) return
    this.#epoch = response.memberEpoch
    if (response.assignment === undefined) return
    const assigned = partitionsOf(response.assignment.topicPartitions)
    const begun = without(assigned, this.using)
    this.using = assigned
    this.#world.totals.begun += begun.size
    for (const other of this.#world.clients) {
      if (other === this || isSubset(begun, without(begun, other.using))) continue
      assert.notEqual(
        other.checkCommit(),
        errorCodes.none,
        `${other.#id} and ${this.#id} use the same partition`,
      )
    }
  }

  checkCommit(): number {
    const request = {
      groupId: 'g',
      memberId: this.#id,
      generationId: this.#epoch,
      groupInstanceId: undefined,
    }
    return this.#world.coordinator.checkCommit(request)
  }
}
