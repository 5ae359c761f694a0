// Keeps many leases alive, each with one key, to measure how faults affect them.
import { setTimeout as sleep } from 'node:timers/promises'
import { type LeaseRecord, recordLease } from '../../src/testing/simulator/index.ts'
import { messagesOf, numberOf } from '../support/keys.ts'
import type { Node } from './cluster.ts'
import { spanMessage } from './messages.ts'
import { Connection, type Recorder } from './recorder.ts'

const leaseCount = 30
const ttlSeconds = 4
/** Other clients use smaller lease ids. */
const idsFrom = 1_000_000
const name = 'holder'
const renewEveryMs = 500
/** After this time without a response, the next node is tried. */
const responseTimeoutMs = 700
const setUpDeadlineMs = 10_000

export class LeaseHolders {
  readonly #nodes: readonly Node[]
  readonly #recorder: Recorder
  readonly #leases: LeaseRecord[] = []
  readonly #connections: Connection[] = []
  #isStopped = false
  #work: Promise<unknown> | undefined

  constructor(nodes: readonly Node[], recorder: Recorder) {
    this.#nodes = nodes
    this.#recorder = recorder
  }

  /** Grants the leases and puts a key under each. From then on each node renews a part of them. */
  async open(): Promise<void> {
    const connection = new Connection(this.#nodes[0] as Node)
    await Promise.all(Array.from({ length: leaseCount }, () => this.#grant(connection)))
    connection.close()
    this.#work = Promise.all(this.#nodes.map((_, i) => this.#keepShare(i)))
  }

  async #grant(connection: Connection): Promise<void> {
    const id = BigInt(idsFrom + this.#recorder.leases.length)
    const calledAt = this.#recorder.now
    const lease = recordLease(id, ttlSeconds * 1_000)
    this.#leases.push(lease)
    this.#recorder.leases.push(lease)
    const granted = await connection.grpc.must('leaseGrant', { ID: id, TTL: ttlSeconds }, setUpDeadlineMs)
    lease.ttlMs = numberOf(granted.TTL) * 1_000
    lease.extendedAt.push(calledAt)
    const put = { kind: 'put', key: keyOf(id), value: `${name} ${id}`, lease: id } as const
    const { code, text } = await this.#recorder.call({ name, connection }, put, {
      deadlineMs: setUpDeadlineMs,
    })
    if (code !== 0) throw new Error(`a key with a lease: ${text}`)
  }

  /** Stops the renewals, returns how many keys are left, and revokes the leases. */
  async close(): Promise<number> {
    this.#isStopped = true
    await this.#work
    for (const connection of this.#connections) connection.close()
    const left = await this.#count()
    for (const lease of this.#leases) lease.revokedAt = this.#recorder.now
    const connection = new Connection(this.#nodes[0] as Node)
    await Promise.all(
      this.#leases.map(({ id }) => connection.grpc.call('leaseRevoke', { ID: id }, setUpDeadlineMs)),
    )
    connection.close()
    return left
  }

  get total(): number {
    return this.#leases.length
  }

  /** Asks the nodes in turn how many keys are left. */
  async #count(): Promise<number> {
    const until = performance.now() + setUpDeadlineMs
    const span = spanMessage({ key: keyOf(BigInt(idsFrom)), end: 'b' })
    for (let i = 0; performance.now() < until; i++) {
      const node = this.#nodes[i % this.#nodes.length]
      if (node === undefined || node.isDown) continue
      const connection = new Connection(node)
      const answer = await connection.grpc.call('range', { ...span, keys_only: true }, 1_000)
      connection.close()
      if (answer.code === 0) return messagesOf(answer.message.kvs).length
      await sleep(20)
    }
    throw new Error('no node answered how many keys with a lease are left')
  }

  /** Renews a part of the leases. Changes the node when one is silent; the old requests stay in flight, as with a lost client. */
  async #keepShare(share: number): Promise<void> {
    const mine = this.#leases.filter((_, i) => i % this.#nodes.length === share)
    for (let turn = share; !this.#isStopped; turn++) {
      const node = this.#nodes[turn % this.#nodes.length]
      if (node === undefined) return
      const connection = new Connection(node)
      this.#connections.push(connection)
      const stream = connection.grpc.openStream('leaseKeepAlive')
      while (!this.#isStopped && stream.ended === undefined) {
        const calledAt = this.#recorder.now
        for (const { id } of mine) stream.send({ ID: id })
        if (!(await this.#receiveAnswers(stream, mine, calledAt))) break
        await sleep(renewEveryMs)
      }
      await sleep(20)
    }
  }

  async #receiveAnswers(
    stream: ReturnType<Connection['grpc']['openStream']>,
    mine: readonly LeaseRecord[],
    calledAt: number,
  ): Promise<boolean> {
    for (let i = 0; i < mine.length; i++) {
      const answer = await stream.next(responseTimeoutMs)
      if (answer === undefined) return false
      const lease = mine.find(({ id }) => id === answer.ID)
      if (lease !== undefined) this.#recorder.renewed(lease, calledAt, numberOf(answer.TTL))
    }
    return true
  }
}

/** The key sorts after the keys of other leases and before the keys without a lease. */
function keyOf(id: bigint): string {
  return `ah${id}`
}
