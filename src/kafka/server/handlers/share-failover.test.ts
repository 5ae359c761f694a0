// Consumers of a share group on three simulated machines. Leaders are killed while requests wait for their responses.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isThorough } from '../../../../test/support/slow.ts'
import { TopicMachines, timeoutMs } from '../../../../test/support/topic-machines.ts'
import { silentLogger, type Time, unlimitedBudget } from '../../../base/io/index.ts'
import { isQuorateError, SeededRandom } from '../../../base/util/index.ts'
import type { Topic } from '../../broker/index.ts'
import { errorCodes, type ShareFetchRequest } from '../../codec/index.ts'
import { ClientSession } from '../access/client-session.ts'
import { FetchMemory } from '../connections/fetch-memory.ts'
import { defaultKafkaLimits } from '../requests/limits.ts'
import { ShareHost } from '../shares/share-host.ts'
import type { Call } from './call.ts'
import { shareAcknowledge } from './share-acknowledge.ts'
import { shareFetch } from './share-fetch.ts'

const group = 'work'
const accept = 1

interface Worker {
  readonly member: string
  /** The node that knows the worker, and the epoch of its next request there. */
  leader: string | undefined
  epoch: number
  held: number[]
}

/** Knows what the workers were told. */
class Shift {
  kills = 0
  readonly accepted = new Set<number>()
  /** Accepted by their worker, who got no response. */
  readonly unsure = new Set<number>()
  /** The highest delivery count of each record. */
  readonly #counts = new Map<number, number>()
  readonly #cluster = new TopicMachines(['n1', 'n2', 'n3'])
  readonly #hosts = new Map<string, ShareHost>()
  readonly #random: SeededRandom
  #topic: Topic = { name: 'jobs', id: '', partitions: [], configuration: {} }
  #killed: string | undefined

  constructor(random: SeededRandom) {
    this.#random = random
  }

  async start(): Promise<void> {
    const cluster = this.#cluster
    await cluster.start()
    const wanted = { name: 'jobs', partitions: 1, configuration: {} }
    this.#topic = await cluster.run(() => cluster.brokerOf('n1').createTopic(wanted, timeoutMs))
    const change = (): Readonly<Record<string, string>> => {
      return { 'share.auto.offset.reset': 'earliest', 'share.delivery.count.limit': '1000' }
    }
    await cluster.run(() => cluster.brokerOf('n1').configureGroup(group, change, timeoutMs))
  }

  async produce(): Promise<number> {
    await this.restart()
    return await this.#cluster.append(this.#topic, 0, 'job')
  }

  async stop(): Promise<void> {
    for (const host of this.#hosts.values()) host.stop()
    await this.#cluster.stop()
  }

  async restart(): Promise<void> {
    if (this.#killed !== undefined) await this.#cluster.start([this.#killed])
    this.#killed = undefined
  }

  /** Like most clients, the worker can accept its last records with the same request. */
  async take(worker: Worker, canKill: boolean): Promise<void> {
    const accepting: number[] = []
    const response = await this.#ask(worker, canKill, (call, isNew) => {
      if (isNew) worker.held = []
      else if (this.#random.chance(0.5)) accepting.push(...worker.held.splice(0))
      const request: ShareFetchRequest = {
        ...this.#sessionOf(worker),
        maxWaitMs: 100,
        minBytes: 1,
        maxBytes: 1_000_000,
        maxRecords: this.#random.between(1, 5),
        batchSize: 1,
        shareAcquireMode: 1,
        isRenewAck: false,
        topics: isNew || accepting.length > 0 ? this.#topicsWith(accepting) : [],
        forgottenTopicsData: [],
      }
      return shareFetch.handle(call, request)
    })
    const results = response?.responses.flatMap(({ partitions }) => partitions) ?? []
    this.#responded(accepting, results[0]?.acknowledgeErrorCode)
    for (const { acquiredRecords } of results)
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
        for (let offset = firstOffset; offset <= lastOffset; offset++) {
          assert.ok(!this.accepted.has(offset), `record ${offset} comes back after it was accepted`)
          const before = this.#counts.get(offset) ?? 0
          assert.ok(deliveryCount > before, `record ${offset}: delivery ${deliveryCount} after ${before}`)
          this.#counts.set(offset, deliveryCount)
          worker.held.push(offset)
        }
  }

  async accept(worker: Worker, canKill: boolean): Promise<void> {
    const { held, leader } = worker
    worker.held = []
    // Another node does not know that the worker has these records.
    if (held.length === 0 || leader !== this.#cluster.leaderOf(this.#topic, 0)) return
    const topics = this.#topicsWith(held)
    const response = await this.#ask(worker, canKill, (call) =>
      shareAcknowledge.handle(call, { ...this.#sessionOf(worker), isRenewAck: false, topics }),
    )
    this.#responded(held, response?.responses[0]?.partitions[0]?.errorCode)
  }

  /** Undefined: there was no response. */
  #responded(offsets: readonly number[], errorCode: number | undefined): void {
    const outcome = errorCode === errorCodes.none ? this.accepted : this.unsure
    if (errorCode !== errorCodes.invalidRecordState) for (const offset of offsets) outcome.add(offset)
  }

  #topicsWith(accepted: readonly number[]): ShareFetchRequest['topics'] {
    const acknowledgementBatches = [...accepted]
      .sort((left, right) => left - right)
      .map((offset) => ({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [accept] }))
    return [{ topicId: this.#topic.id, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
  }

  #sessionOf({ member, epoch }: Worker): { groupId: string; memberId: string; shareSessionEpoch: number } {
    return { groupId: group, memberId: member, shareSessionEpoch: epoch }
  }

  /** Undefined if there is no response. The worker then begins again, as a client with a new connection does. */
  async #ask<Response extends { readonly errorCode: number }>(
    worker: Worker,
    canKill: boolean,
    send: (call: Call, isNew: boolean) => Promise<Response | undefined>,
  ): Promise<Response | undefined> {
    const { scheduler } = this.#cluster
    const leader = this.#cluster.leaderOf(this.#topic, 0)
    if (leader === undefined) {
      await scheduler.run(100)
      return undefined
    }
    if (worker.leader !== leader) worker.epoch = 0
    worker.leader = leader
    let response: Response | undefined
    let isOver = false
    send(this.#callOf(leader), worker.epoch === 0)
      .then((value) => {
        response = value
      })
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
      })
      .finally(() => {
        isOver = true
      })
    if (canKill && this.#killed === undefined && this.#random.chance(0.1)) {
      await scheduler.run(this.#random.between(0, 6))
      this.#killed = leader
      this.#hosts.get(leader)?.stop()
      this.#hosts.delete(leader)
      this.#cluster.kill(leader)
      this.kills++
    }
    await scheduler.runUntil(() => isOver, scheduler.now + timeoutMs)
    if (response?.errorCode === errorCodes.none) worker.epoch++
    else worker.leader = undefined
    return response
  }

  #callOf(node: string): Call {
    const broker = this.#cluster.brokerOf(node)
    const time = this.#time()
    const shares = this.#hosts.get(node) ?? new ShareHost({ broker, time, logger: silentLogger })
    this.#hosts.set(node, shares)
    const exchange = {
      remote: 'client:1',
      session: new ClientSession({ isLoginRequired: false, certificateName: undefined }),
      passOn: () => undefined,
      onHurry: () => () => undefined,
      onWanted: () => () => undefined,
    }
    const fetchMemory = new FetchMemory(unlimitedBudget)
    return { broker, time, shares, fetchMemory, limits: defaultKafkaLimits, ...exchange } as unknown as Call
  }

  #time(): Time {
    const { scheduler } = this.#cluster
    return {
      monotonicMs: () => scheduler.now,
      wallMs: () => scheduler.now,
      startTimer(delayMs, callback) {
        const event = scheduler.after(delayMs, callback)
        return { cancel: () => scheduler.cancel(event) }
      },
      yieldTurn: () => scheduler.wait(0),
      yieldBulkTurn: () => scheduler.wait(0),
    }
  }
}

for (const seed of isThorough ? [1, 2, 3, 4, 5, 6, 7, 8] : [])
  test(`seed ${seed}: an accepted record never comes back, and no record is lost, whenever leaders are killed`, async () => {
    const random = new SeededRandom(seed)
    const shift = new Shift(random)
    await shift.start()
    const workerOf = (member: string): Worker => ({ member, leader: undefined, epoch: 0, held: [] })
    const workers = ['anna', 'ben', 'carl'].map(workerOf)
    let end = 0
    for (let i = 0; i < 150; i++) {
      const worker = random.pick(workers)
      const action = random.between(0, 4)
      if (action === 0) end = (await shift.produce()) + 1
      else if (action === 1) await shift.accept(worker, true)
      else await shift.take(worker, true)
    }
    await shift.restart()
    const last = workerOf('dora')
    // The locks of the others end first.
    const finished = (): number => new Set([...shift.accepted, ...shift.unsure]).size
    for (let i = 0; i < 1_000 && finished() < end; i++) {
      await shift.take(last, false)
      await shift.accept(last, false)
    }
    assert.equal(finished(), end, 'every record was accepted by somebody')
    assert.ok(shift.kills > 0, 'leaders were killed')
    await shift.stop()
  })
