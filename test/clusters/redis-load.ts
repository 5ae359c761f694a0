// The simulator's Redis clients, in real time and with real sockets, and what they saw.
import { setTimeout as sleep } from 'node:timers/promises'
import { isQuorateError, present, type SeededRandom } from '../../src/base/util/index.ts'
import type { SharedCall, SharedHistory } from '../../src/testing/simulator/checkers/redis-history.ts'
import { RedisClient, type RedisRecords } from '../../src/testing/simulator/clients/redis-client.ts'
import { RedisConnection } from '../../src/testing/simulator/clients/redis-connection.ts'
import {
  type Contents,
  convergence,
  dataOf,
  differenceOf,
  readContents,
} from '../../src/testing/simulator/clients/redis-contents.ts'
import type { Violation } from '../../src/testing/simulator/index.ts'
import { networkTo, realNetwork, realTime } from '../support/real-world.ts'
import type { RedisPlace } from '../support/redis-client.ts'

export interface RedisMember extends RedisPlace {
  readonly name: string
  readonly isDown: boolean
}

/** Half of them ask for locks and exact counters. */
const clientCount = 6
/** The checkers need quadratic time in the calls of one key. */
const thinkMs = 60
const retryAfterMs = 100
const progressCount = 5

const countAnswered = (calls: readonly SharedCall[]): number =>
  calls.filter(({ returnedAt }) => returnedAt !== undefined).length

export class RedisLoad {
  readonly violations: Violation[] = []
  readonly #members: readonly RedisMember[]
  readonly #records: RedisRecords = { texts: [], amounts: [], items: [], sessions: [], agreed: [] }
  readonly #clients: readonly RedisClient[]
  readonly #running: Promise<unknown>

  /** Starts the clients. No member may lose its disk. */
  constructor(members: readonly RedisMember[], random: SeededRandom) {
    this.#members = members
    const network = networkTo(({ host }) => ({
      host,
      port: members.find((member) => member.host === host)?.redisPort ?? 0,
    }))
    this.#clients = Array.from(
      { length: clientCount },
      (_, i) =>
        new RedisClient({
          name: `r${i + 1}`,
          scheduler: realTime,
          network,
          random: random.fork(),
          members: () =>
            members.filter(({ isDown }) => !isDown).map(({ host, name }) => ({ host, copy: name })),
          traceCopy:
            ({ copy }) =>
            () =>
              copy,
          records: this.#records,
          thinkMs,
          asksMajority: i % 2 === 1,
        }),
    )
    this.#running = Promise.all(this.#clients.map((client) => client.run()))
  }

  get answeredCount(): number {
    return countAnswered(Object.values(this.#records).flat())
  }

  /** Waits for some increments and some decisions of a majority. Returns false if that takes too long. */
  async progress(deadlineMs: number): Promise<boolean> {
    const counts = (): number[] => [this.#records.amounts, this.#records.agreed].map(countAnswered)
    const [before, deadline] = [counts(), performance.now() + deadlineMs]
    const isReached = (): boolean => counts().every((count, i) => count >= (before[i] ?? 0) + progressCount)
    while (!isReached() && performance.now() < deadline) await sleep(retryAfterMs)
    return isReached()
  }

  stop(): void {
    for (const client of this.#clients) client.stop()
  }

  /** Ends the load on a healed cluster, and waits until all members have the same data. */
  async finish(deadline: number): Promise<SharedHistory> {
    this.stop()
    await this.#running
    for (;;) {
      const all = await Promise.all(this.#members.map(read))
      const silent = this.#members[all.indexOf(undefined)]
      const facts = silent ? `${silent.name} does not reply` : differenceOf(all as Contents[], this.#members)
      if (facts === undefined) {
        const copies = new Set(this.#members.map(({ name }) => name))
        const data = dataOf(present(all[0], 'there is a member'))
        return { ...this.#records, final: { readAt: realTime.now, copies, ...data } }
      }
      if (performance.now() > deadline) {
        this.violations.push({ promise: convergence, facts })
        return { ...this.#records, final: undefined }
      }
      await sleep(retryAfterMs)
    }
  }
}

async function read({ host, redisPort: port }: RedisMember): Promise<Contents | undefined> {
  let connection: RedisConnection | undefined
  try {
    connection = await RedisConnection.open(realTime, realNetwork, { host, port })
    return await readContents(connection)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  } finally {
    connection?.close('the client ends')
  }
}
