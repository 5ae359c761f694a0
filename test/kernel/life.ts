// The scripted life of one node. It is short enough to test a fault at every disk call, but covers all kinds of writes, leases,
// a session, Redis data, compaction, new and removed segments, snapshots, orderly stops and kills, and a rebuilt store. Each
// phase starts from the directory that the one before it left.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { ProcessNode } from '../processes/harness.ts'
import type { MethodName } from '../support/etcd-messages.ts'
import type { Answer } from '../support/grpc-client.ts'
import { bytes, prefixRange, revisionOf } from '../support/keys.ts'
import type { Message } from '../support/protobuf.ts'
import { withRedis } from '../support/redis-client.ts'
import { type Attempt, type Change, type History, newHistory } from './history.ts'
import { putRequest, sessionMetadata } from './observe.ts'
import { redisPlaceOf, writeRound } from './redis-rounds.ts'

const callDeadlineMs = 30_000
const readyDeadlineMs = 60_000
const neverSize = 6_000
const neverAtOnce = 4
const roundsMin = 6
const roundsMax = 400
/** Enough for a snapshot of the Redis data. */
const redisRoundsLong = 24
/** The gRPC status UNKNOWN stands for any error of Redis. */
const redisErrorCode = 2
const sessionLease = 7777n

export const smallFiles: readonly string[] = [
  ...['--wal-segment-bytes', '65536'],
  ...['--snapshot-count', '20', '--snapshot-log-bytes', '20000'],
]

export const lifeFlags: readonly string[] = [
  // Fixed names, because the directory is copied and opened with other ports.
  ...['--initial-advertise-peer-urls', 'http://n1.invalid:2380'],
  ...['--advertise-client-urls', 'http://n1.invalid:2379'],
  // A node records whether it got Kafka's default port, so nodes that run side by side would have different logs.
  '--listen-kafka-urls=',
  ...smallFiles,
  ...['--log-level', 'warn'],
]

/** The node ended during a request, or did not start. */
export class NodeEnded extends Error {}

/** The node rejected a request. The outcome of a write is still treated as unknown. */
export class Refused extends Error {
  readonly code: number

  constructor(answer: Pick<Answer, 'code' | 'text'>) {
    super(`code ${answer.code} ${answer.text}`)
    this.code = answer.code
  }
}

export class Life {
  readonly node: ProcessNode
  readonly history: History
  /** Whether a fault has occurred. Successful answers to later requests are counted. */
  hasFault: () => boolean = () => false
  answersAfterFault = 0

  constructor(node: ProcessNode, history: History = newHistory()) {
    this.node = node
    this.history = history
  }

  async start(): Promise<void> {
    this.node.start()
    try {
      await this.node.program.printed('ready to serve client requests', readyDeadlineMs)
    } catch (error) {
      throw new NodeEnded(error instanceof Error ? error.message : String(error))
    }
  }

  /** Stops the node in order. A sweep may turn that into another end. */
  async stop(): Promise<void> {
    const { signal } = await this.node.end('SIGTERM')
    if (signal !== null) throw new NodeEnded(`the node was ended by ${signal}`)
  }

  async put(key: string, text = '', lease = 0n): Promise<void> {
    const change = { type: 'put', key, value: `${text}#${this.history.attempts.length}`, lease } as const
    await this.#write('put', putRequest(change), [change])
  }

  async putAtOnce(keys: readonly string[]): Promise<void> {
    const all = await Promise.allSettled(keys.map((key) => this.put(key)))
    for (const outcome of all) if (outcome.status === 'rejected') throw outcome.reason
  }

  async transaction(keys: readonly string[]): Promise<void> {
    const value = `txn#${this.history.attempts.length}`
    const puts = keys.map((key) => ({ type: 'put', key, value, lease: 0n }) as const)
    const success = puts.map((put) => ({ request_put: putRequest(put) }))
    await this.#write('txn', { success }, puts)
  }

  /** `keys` must be all keys with the prefix, in order. Their writes must be acknowledged. */
  async deletePrefix(prefix: string, keys: readonly string[]): Promise<void> {
    const changes = keys.map((key) => ({ type: 'delete', key }) as const)
    await this.#write('deleteRange', prefixRange(prefix), changes)
  }

  async grant(id: bigint): Promise<void> {
    const lease = { granted: 'unknown', revoked: 'no' } as { granted: 'unknown' | 'yes'; revoked: 'no' }
    this.history.leases.set(id, lease)
    await this.call('leaseGrant', { TTL: 3_600, ID: id })
    lease.granted = 'yes'
  }

  async revoke(id: bigint, keys: readonly string[]): Promise<void> {
    const lease = this.history.leases.get(id)
    if (lease === undefined) throw new Error('a lease is granted before it is revoked')
    lease.revoked = 'unknown'
    await this.#write(
      'leaseRevoke',
      { ID: id },
      keys.map((key) => ({ type: 'delete', key }) as const),
    )
    lease.revoked = 'yes'
  }

  /** Sends the same write twice with one number of a session. It must be applied once, with the same answer. */
  async putTwice(request: number): Promise<void> {
    const { attempts } = this.history
    const value = `session#${attempts.length}`
    const change = { type: 'put', key: 'session', value, lease: 0n } as const
    const attempt: Attempt = { changes: [change], revision: undefined }
    attempts.push(attempt)
    this.history.session = { id: sessionLease, request, attempt }
    const metadata = sessionMetadata(sessionLease, request)
    attempt.revision = revisionOf(await this.call('put', putRequest(change), metadata))
    const again = revisionOf(await this.call('put', putRequest(change), metadata))
    if (again !== attempt.revision) throw new Error(`a retry in a session got revision ${again}`)
  }

  async writeRedis(roundCount: number): Promise<void> {
    const { redis: rounds } = this.history
    for (let i = 0; i < roundCount; i++) {
      const hasFault = this.hasFault()
      const text = await withRedis(redisPlaceOf(this.node), (redis) =>
        writeRound(redis, ++rounds.sent),
      ).catch((error: unknown) => {
        throw new NodeEnded(String(error))
      })
      if (text !== undefined) throw new Refused({ code: redisErrorCode, text })
      rounds.acknowledged = rounds.sent
      if (hasFault) this.answersAfterFault++
    }
  }

  async compact(behind: number): Promise<void> {
    const last = this.history.attempts.findLast(({ revision }) => revision !== undefined)?.revision ?? 0
    const compaction = { revision: last - behind, isAnswered: false }
    this.history.compactions.push(compaction)
    await this.call('compact', { revision: compaction.revision, physical: true })
    compaction.isAnswered = true
  }

  /** Lets the log grow but not the state. So segments roll, snapshots become due, and old files are removed. */
  async grow(name: string): Promise<void> {
    const before = (await this.#lowWaterMark()) ?? 0
    const key = bytes('never')
    const put = { request_put: { key, value: new Uint8Array(neverSize) } }
    const request = { compare: [{ key, target: 0, result: 0, version: 99 }], success: [put] }
    for (let round = 0; round < roundsMax; round++) {
      await Promise.all(Array.from({ length: neverAtOnce }, () => this.call('txn', request)))
      await this.put(`${name}/${round}`)
      const mark = await this.#lowWaterMark()
      if (mark === undefined) throw new NodeEnded('the node ended while its log grew')
      if (round >= roundsMin && mark > before) return
    }
    throw new Error(`the log is not released after ${roundsMax} rounds`)
  }

  async call(name: MethodName, request: Message, metadata: Record<string, string> = {}): Promise<Message> {
    const hasFault = this.hasFault()
    const answer = await this.node.client.call(name, request, callDeadlineMs, metadata)
    if (answer.lost) throw new NodeEnded(answer.text)
    if (answer.code !== 0) throw new Refused(answer)
    if (hasFault) this.answersAfterFault++
    return answer.message
  }

  async #write(name: MethodName, request: Message, changes: readonly Change[]): Promise<void> {
    const attempt: Attempt = { changes, revision: undefined }
    this.history.attempts.push(attempt)
    attempt.revision = revisionOf(await this.call(name, request))
  }

  /** Returns undefined if the node has ended. */
  async #lowWaterMark(): Promise<number | undefined> {
    try {
      return (await this.node.status()).group.lowWaterMark
    } catch {
      // The node is ending, or its store has failed and it will end.
      await this.node.ended()
      return undefined
    }
  }
}

export interface Phase {
  readonly name: string
  run(life: Life): Promise<void>
}

export const phases: readonly Phase[] = [
  {
    name: 'first-start',
    async run(life) {
      await life.start()
      for (const key of ['a', 'b', 'c', 'a']) await life.put(key)
      await life.transaction(['t/1', 't/2', 'b'])
      await life.deletePrefix('c', ['c'])
      await life.deletePrefix('t/', ['t/1', 't/2'])
      await life.grant(11n)
      await life.put('leased/1', '', 11n)
      await life.grant(12n)
      await life.put('leased/2', '', 12n)
      await life.revoke(12n, ['leased/2'])
      await life.grant(sessionLease)
      await life.putTwice(1)
      await life.putTwice(2)
      await life.putAtOnce(['p/1', 'p/2', 'p/3', 'p/4', 'p/5', 'p/6'])
      await life.writeRedis(3)
      await life.compact(4)
      await life.put('a')
      await life.stop()
    },
  },
  {
    name: 'segments-and-snapshots',
    async run(life) {
      await life.start()
      await life.put('a')
      await life.writeRedis(redisRoundsLong)
      await life.grow('g1')
      await life.writeRedis(2)
      await life.deletePrefix('b', ['b'])
      await life.put('b')
      // Kill the node while no request is in progress. The next start must verify its store.
      await life.node.end('SIGKILL')
    },
  },
  {
    name: 'after-a-kill',
    async run(life) {
      await life.start()
      await life.put('a')
      await life.putTwice(3)
      await life.grow('g2')
      await life.writeRedis(2)
      await life.compact(3)
      await life.grow('g3')
      await life.put('a')
      await life.stop()
    },
  },
  {
    name: 'store-rebuilt',
    async run(life) {
      rmSync(join(life.node.directory, 'store'), { recursive: true, force: true })
      await life.start()
      await life.put('a')
      await life.writeRedis(1)
      await life.stop()
    },
  },
]

export function newNode(directory: string, ports: readonly number[]): ProcessNode {
  const node = new ProcessNode('n1', directory, ports)
  const { host, redisPort } = redisPlaceOf(node)
  node.flags = [...lifeFlags, '--listen-redis-urls', `redis://${host}:${redisPort}`]
  return node
}
